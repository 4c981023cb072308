// start MODE IMAGE prints "bootstrap HOST:PORT [URL..]", and stops at the end of input.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/modules/kafka"
	"github.com/testcontainers/testcontainers-go/modules/redpanda"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func options(mode string) (all []testcontainers.ContainerCustomizer) {
	for word := range strings.SplitSeq(mode, "-") {
		switch word {
		case "redpanda":
			all = append(all, redpanda.WithAutoCreateTopics(), redpanda.WithSuperusers("admin"),
				redpanda.WithNewServiceAccount("admin", "secret"))
		case "sasl":
			all = append(all, redpanda.WithEnableSASL(), redpanda.WithEnableKafkaAuthorization())
		case "basic":
			all = append(all, redpanda.WithEnableSchemaRegistryHTTPBasicAuth())
		case "closed":
			all = append(all, redpanda.WithAdminAPIAuthentication())
		case "tls":
			stem := os.Getenv("IDENTITY")
			all = append(all, redpanda.WithTLS(must(os.ReadFile(stem+".crt")), must(os.ReadFile(stem+".key"))))
		}
	}
	return all
}

func serve(container testcontainers.Container, addresses ...string) {
	fmt.Println("bootstrap", strings.Join(addresses, " "))
	must(io.ReadAll(os.Stdin))
	must(0, testcontainers.TerminateContainer(container))
}

func main() {
	ctx, mode, image := context.Background(), os.Args[1], os.Args[2]
	if mode == "kraft" {
		container := must(kafka.Run(ctx, image, kafka.WithClusterID("test-cluster")))
		serve(container, must(container.Brokers(ctx))...)
		return
	}
	panda := must(redpanda.Run(ctx, image, options(mode)...))
	serve(panda, must(panda.KafkaSeedBroker(ctx)), must(panda.SchemaRegistryAddress(ctx)),
		must(panda.AdminAPIAddress(ctx)), must(panda.HTTPProxyAddress(ctx)))
}
