#!/usr/bin/env python3
"""The manual's function for Go, with franz-go."""

import shutil
import subprocess
import tempfile
from pathlib import Path

from user_project import TOP, examples

import cases
import toolchains
from dev_cluster import BINARY, wait_until_clean

TEST = """package orders

import ("encoding/json"; "net/http"; "os"; "os/exec"; "strings"; "testing")
import "github.com/twmb/franz-go/pkg/kgo"

func TestLostResponse(t *testing.T) {
    brokers, api := startOttla(t, "--topic=orders")
    http.Post(api+"/faults", "", strings.NewReader(`{"api": "Produce", "disconnect": "after"}`))
    client, _ := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DisableIdempotentWrite())
    defer client.Close()
    record, err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).First()
    if err != nil || record.Offset != 1 {
        t.Fatal(record, err)
    }
}
"""


@cases.tag("go")
def test_the_example_works():
    with tempfile.TemporaryDirectory(prefix="ottla-test-") as folder:
        project = Path(folder, "orders")
        project.mkdir()
        for name in "go.mod", "go.sum":
            shutil.copy(TOP / "tests/clients/go" / name, project)
        (project / "orders_test.go").write_text(TEST + examples("go")[0])
        Path(folder, "ottla").symlink_to(BINARY)
        env = toolchains.tool_environment()
        env |= {"PATH": f"{folder}:{env['PATH']}", "TMPDIR": folder}
        subprocess.run(["go", "test", "-vet=off"], cwd=project, env=env, check=True)
        wait_until_clean(folder)


if __name__ == "__main__":
    cases.main("testkit", globals())
