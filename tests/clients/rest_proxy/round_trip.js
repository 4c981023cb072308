// Produces one value with Confluent's Node.js client, and prints the topic's first values as JSON.
// usage: round_trip.js URL FORMAT SCHEMA VALUE COUNT; the topic has the name of the format.
import { promisify } from "node:util";
import KafkaRest from "kafka-rest";

const [url, format, text, value, count] = process.argv.slice(2);
const kafka = new KafkaRest({ url }); // it speaks only v1

// The package has classes for binary and Avro, and takes subclasses for further formats.
class OtherSchema extends KafkaRest.Schema {
  toSchemaString = () => text || undefined;
  getContentType = () => `application/vnd.kafka.${format}.v2+json`;
  decodeMessage = (message) => message;
}

const schema = format === "avro" ? new KafkaRest.AvroSchema(text) : new OtherSchema();
const parsed = JSON.parse(value);
const message = format === "binary" ? [Buffer.from(parsed, "base64")] : [schema, parsed];
const topic = kafka.topic(format);
await promisify(topic.produce).call(topic, ...message);

const group = kafka.consumer(`node-${format}`);
if (format !== "binary" && format !== "avro") group.schemaClass = schema;
const instance = await promisify(group.join).call(group, {
  format,
  "auto.offset.reset": "smallest",
});
const values = [];
await new Promise((resolve) => {
  instance.subscribe(format).on("data", (messages) => {
    values.push(...messages.map((one) => one.value));
    if (values.length >= Number(count)) resolve();
  });
});
await promisify(instance.shutdown).call(instance);
console.log(JSON.stringify(values.map((one) => (format === "binary" ? one.toString("base64") : one))));
