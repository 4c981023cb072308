import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import org.apache.avro.Schema.Parser;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

final HttpClient http = HttpClient.newHttpClient();
final ObjectMapper mapper = new ObjectMapper();

/**
 * Registers an Avro schema, writes a payment with it, and decodes the topic's first record.
 *
 * <p>Confluent's serializers are not on Maven Central, so this program writes their format itself.
 * With many records, cache the registry's responses.
 */
void main() throws Exception {
  var payment = new GenericData.Record(new Parser().parse(new File("../payment.avsc")));
  payment.put("customer", "alice");
  payment.put("cents", 450);

  Map<String, Object> settings = Map.of("bootstrap.servers", "localhost:9092");
  var out = new ByteArraySerializer();
  var in = new ByteArrayDeserializer();
  try (var producer = new KafkaProducer<>(settings, out, out);
      var consumer = new KafkaConsumer<>(settings, in, in)) {
    producer.send(new ProducerRecord<>("payments", encode("payments-value", payment))).get();

    consumer.assign(List.of(new TopicPartition("payments", 0)));
    consumer.seekToBeginning(consumer.assignment());
    var paid = decode(consumer.poll(Duration.ofMinutes(1)).iterator().next().value());
    IO.println(paid.get("customer") + " paid " + paid.get("cents") + " cents");
  }
}

/** Registers the schema, and returns a zero byte, the schema's id and the Avro data. */
byte[] encode(String subject, GenericRecord record) throws Exception {
  var json = mapper.writeValueAsString(Map.of("schema", record.getSchema().toString()));
  var body = HttpRequest.BodyPublishers.ofString(json);
  int id = send(request("/subjects/" + subject + "/versions").POST(body)).get("id").asInt();
  var value = new ByteArrayOutputStream();
  value.write(ByteBuffer.allocate(5).put((byte) 0).putInt(id).array());
  var encoder = EncoderFactory.get().directBinaryEncoder(value, null);
  new GenericDatumWriter<>(record.getSchema()).write(record, encoder);
  return value.toByteArray();
}

/** Fetches the writer's schema by its id, and decodes the data with it. */
GenericRecord decode(byte[] value) throws Exception {
  int id = ByteBuffer.wrap(value).getInt(1);
  var schema = new Parser().parse(send(request("/schemas/ids/" + id)).get("schema").asText());
  var decoder = DecoderFactory.get().binaryDecoder(value, 5, value.length - 5, null);
  return new GenericDatumReader<GenericRecord>(schema).read(null, decoder);
}

HttpRequest.Builder request(String path) {
  return HttpRequest.newBuilder(URI.create("http://localhost:9404/registry" + path))
      .header("Content-Type", "application/json");
}

JsonNode send(HttpRequest.Builder request) throws Exception {
  var response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
  if (response.statusCode() != 200) {
    throw new IOException(response.body());
  }
  return mapper.readTree(response.body());
}
