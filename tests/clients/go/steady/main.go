// The application of ../../steady_clients.py for the Go clients: steady CLIENT SERVERS NAME.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"strings"
	"time"
)

const (
	heartbeatInterval = 200 * time.Millisecond
	commitInterval    = 500 * time.Millisecond
	backoff           = 250 * time.Millisecond
	retries           = 1000
)

var (
	servers = strings.Split(os.Args[2], ",")
	name    = os.Args[3]
)

func report(words ...any) {
	fmt.Println(strings.Join(strings.Fields(fmt.Sprintln(words...)), " "))
}

func reportDelivery(value []byte, err error) {
	if err == nil {
		report("acked", string(value))
	} else {
		report("failed", string(value), err)
	}
}

func reportVersion(module string) {
	build, _ := debug.ReadBuildInfo()
	for _, one := range build.Deps {
		if one.Path == module {
			report("version", strings.TrimPrefix(one.Version, "v"))
		}
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// tlsConfig returns nil unless STEADY_CA is set.
func tlsConfig() *tls.Config {
	path := os.Getenv("STEADY_CA")
	if path == "" {
		return nil
	}
	certificate, err := os.ReadFile(path)
	must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	return &tls.Config{RootCAs: roots}
}

func forEachInput(send func(partition int32, value []byte)) {
	for {
		var partition int32
		var value []byte
		_, err := fmt.Scanln(&partition, &value)
		must(err)
		send(partition, value)
	}
}

func main() {
	map[string]func(){"franz-go": runFranz, "sarama": runSarama, "kafka-go": runKafkaGo}[os.Args[1]]()
}
