// The security probe (see ../../test_security.py) for franz-go and sarama: secure franz|sarama
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"strconv"
	"time"

	"clients/scenario"

	"github.com/IBM/sarama"
	krbclient "github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const batch = 20

func setting(name string) string { return os.Getenv("PROBE_" + name) }

func must[T any](value T, err error) T {
	scenario.Must(err)
	return value
}

func tlsConfig() *tls.Config {
	if setting("CA") == "" {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(setting("CA"))))
	if path := setting("IDENTITY"); path != "" {
		config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(path, path))}
	}
	return config
}

// produce sends batches of numbers for the probe's time, and returns all of them.
func produce(send func(values []string)) []string {
	end := time.Now().Add(time.Duration(must(strconv.Atoi(setting("SECONDS")))) * time.Second)
	count := 0
	for count == 0 || time.Now().Before(end) {
		send(scenario.Numbered("", count, count+batch))
		count += batch
	}
	return scenario.Numbered("", 0, count)
}

func mechanism() sasl.Mechanism {
	user := scram.Auth{User: setting("USER"), Pass: setting("SECRET")}
	switch setting("MECHANISM") {
	case "PLAIN":
		return plain.Auth{User: user.User, Pass: user.Pass}.AsMechanism()
	case "SCRAM-SHA-256":
		return user.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return user.AsSha512Mechanism()
	case "OAUTHBEARER":
		return oauth.Auth{Token: user.Pass}.AsMechanism()
	}
	client := krbclient.NewWithKeytab(user.User, setting("REALM"), must(keytab.Load(user.Pass)),
		must(krbconfig.Load(os.Getenv("KRB5_CONFIG"))), krbclient.DisablePAFXFAST(true))
	return kerberos.Auth{Client: client, Service: "kafka"}.AsMechanismWithClose()
}

func withFranz() {
	options := []kgo.Opt{kgo.SeedBrokers(setting("SERVER")), kgo.DefaultProduceTopic(setting("TOPIC")),
		kgo.ConsumeTopics(setting("TOPIC")), kgo.FetchMaxWait(100 * time.Millisecond)}
	if config := tlsConfig(); config != nil {
		options = append(options, kgo.DialTLSConfig(config))
	}
	if setting("MECHANISM") != "" {
		options = append(options, kgo.SASL(mechanism()))
	}
	client := must(kgo.NewClient(options...))
	defer client.Close()
	ctx := context.Background()
	scenario.Must(client.Ping(ctx))
	sent := produce(func(values []string) {
		records := []*kgo.Record{}
		for _, value := range values {
			records = append(records, kgo.StringRecord(value))
		}
		scenario.Must(client.ProduceSync(ctx, records...).FirstErr())
	})
	got := []string{}
	for len(got) < len(sent) {
		fetches := client.PollFetches(ctx)
		scenario.Must(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { got = append(got, string(record.Value)) })
	}
	scenario.Same("records", got, sent)
}

// Sarama leaves SCRAM's messages to the application; this takes them from franz-go.
type scramClient struct {
	session sasl.Session
	done    bool
}

func (c *scramClient) Begin(_, _, _ string) error { return nil }
func (c *scramClient) Done() bool                 { return c.done }
func (c *scramClient) Step(challenge string) (string, error) {
	var message []byte
	var err error
	if c.session == nil {
		c.session, message, err = mechanism().Authenticate(context.Background(), "")
	} else {
		c.done, message, err = c.session.Challenge([]byte(challenge))
	}
	return string(message), err
}

type token struct{}

func (token) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: setting("SECRET")}, nil
}

func withSarama() {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Metadata.Retry.Max = 0
	config.Net.MaxOpenRequests = 1
	config.Net.TLS.Config = tlsConfig()
	config.Net.TLS.Enable = config.Net.TLS.Config != nil
	login := &config.Net.SASL
	login.Enable, login.Mechanism = setting("MECHANISM") != "", sarama.SASLMechanism(setting("MECHANISM"))
	login.User, login.Password, login.TokenProvider = setting("USER"), setting("SECRET"), token{}
	login.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{} }
	login.GSSAPI = sarama.GSSAPIConfig{AuthType: sarama.KRB5_KEYTAB_AUTH, KeyTabPath: setting("SECRET"),
		KerberosConfigPath: os.Getenv("KRB5_CONFIG"), ServiceName: "kafka", Username: setting("USER"),
		Realm: setting("REALM"), DisablePAFXFAST: true}
	client := must(sarama.NewClient([]string{setting("SERVER")}, config))
	producer := must(sarama.NewSyncProducerFromClient(client))
	sent := produce(func(values []string) {
		messages := []*sarama.ProducerMessage{}
		for _, value := range values {
			messages = append(messages,
				&sarama.ProducerMessage{Topic: setting("TOPIC"), Value: sarama.StringEncoder(value)})
		}
		if errors, failed := producer.SendMessages(messages).(sarama.ProducerErrors); failed {
			scenario.Must(errors[0])
		}
	})
	consumer := must(sarama.NewConsumerFromClient(client))
	partition := must(consumer.ConsumePartition(setting("TOPIC"), 0, sarama.OffsetOldest))
	got := []string{}
	for len(got) < len(sent) {
		got = append(got, string((<-partition.Messages()).Value))
	}
	scenario.Same("records", got, sent)
}

func main() {
	map[string]func(){"franz": withFranz, "sarama": withSarama}[os.Args[1]]()
}
