// Confluent's Go serializers: registry WRITER_URL READER_URL TOPIC_PREFIX.
// Each format is written through one registry node and read through another, with a reference.
package main

import (
	"fmt"
	"os"

	sr "github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/genproto/googleapis/api/expr/v1alpha1"
	"google.golang.org/protobuf/proto"
)

type Customer struct {
	Name string `avro:"name" json:"name"`
}

type Order struct {
	Count    int      `avro:"count" json:"count"`
	Customer Customer `avro:"customer" json:"customer"`
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func register(client sr.Client, topic, kind, name, inner, outer string) {
	must(client.Register(topic+"-customer", sr.SchemaInfo{Schema: inner, SchemaType: kind}, false))
	references := []sr.Reference{{Name: name, Subject: topic + "-customer", Version: 1}}
	must(client.Register(topic+"-value",
		sr.SchemaInfo{Schema: outer, SchemaType: kind, References: references}, false))
}

func roundTrip(topic string, writer serde.Serializer, reader serde.Deserializer) {
	sent, read := Order{3, Customer{"Zoë"}}, Order{}
	must(0, reader.DeserializeInto(topic, must(writer.Serialize(topic, &sent)), &read))
	fmt.Println(read == sent)
}

func main() {
	writer := must(sr.NewClient(sr.NewConfig(os.Args[1])))
	reader := must(sr.NewClient(sr.NewConfig(os.Args[2])))
	prefix := os.Args[3]
	register(writer, prefix+"-avro-false", "AVRO", "Customer",
		`{"type":"record","name":"Customer","fields":[{"name":"name","type":"string"}]}`,
		`{"type":"record","name":"Order","fields":[{"name":"count","type":"int"},
		  {"name":"customer","type":"Customer"}]}`)
	register(writer, prefix+"-json-false", "JSON", "customer.json",
		`{"type":"object","properties":{"name":{"type":"string"}}}`,
		`{"type":"object","properties":{"customer":{"$ref":"customer.json"}}}`)
	for _, registers := range []bool{true, false} {
		avro := avrov2.NewSerializerConfig()
		avro.AutoRegisterSchemas, avro.UseLatestVersion = registers, !registers
		roundTrip(fmt.Sprint(prefix, "-avro-", registers),
			must(avrov2.NewSerializer(writer, serde.ValueSerde, avro)),
			must(avrov2.NewDeserializer(reader, serde.ValueSerde, avrov2.NewDeserializerConfig())))
		json := jsonschema.NewSerializerConfig()
		json.AutoRegisterSchemas, json.UseLatestVersion = registers, !registers
		json.EnableValidation = true
		roundTrip(fmt.Sprint(prefix, "-json-", registers),
			must(jsonschema.NewSerializer(writer, serde.ValueSerde, json)),
			must(jsonschema.NewDeserializer(reader, serde.ValueSerde,
				jsonschema.NewDeserializerConfig())))
	}

	// This message has maps and oneofs, and its file imports one that is not built in.
	sent := &expr.CheckedExpr{Expr: &expr.Expr{Id: 7}, TypeMap: map[int64]*expr.Type{7: {}}}
	encoder := must(protobuf.NewSerializer(writer, serde.ValueSerde, protobuf.NewSerializerConfig()))
	decoder := must(protobuf.NewDeserializer(reader, serde.ValueSerde,
		protobuf.NewDeserializerConfig()))
	must(0, decoder.ProtoRegistry.RegisterMessage(sent.ProtoReflect().Type()))
	read := must(decoder.Deserialize(prefix, must(encoder.Serialize(prefix, sent))))
	fmt.Println(proto.Equal(sent, read.(proto.Message)))
}
