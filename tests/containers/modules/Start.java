import java.util.function.Supplier;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.redpanda.RedpandaContainer;
import org.testcontainers.utility.DockerImageName;

/** Start KIND IMAGE: prints "bootstrap HOST:PORT [URL..]", and stops the container at the end of input. */
public class Start {
    @SuppressWarnings("deprecation")
    public static void main(String[] words) throws Exception {
        DockerImageName image = DockerImageName.parse(words[1]);
        DockerImageName confluent = image.asCompatibleSubstituteFor("confluentinc/cp-kafka");
        if (words[0].equals("apache")) {
            var kafka = new KafkaContainer(image.asCompatibleSubstituteFor("apache/kafka"));
            serve(kafka, kafka::getBootstrapServers);
        } else if (words[0].equals("confluent")) {
            var kafka = new ConfluentKafkaContainer(confluent);
            serve(kafka, kafka::getBootstrapServers);
        } else if (words[0].startsWith("redpanda")) {
            var panda = new RedpandaContainer(image.asCompatibleSubstituteFor("redpandadata/redpanda"));
            if (words[0].contains("sasl")) {
                panda.enableSasl().enableAuthorization().withSuperuser("admin");
            }
            if (words[0].contains("basic")) {
                panda.enableSchemaRegistryHttpBasicAuth();
            }
            serve(panda, () -> String.join(" ", panda.getBootstrapServers(),
                    panda.getSchemaRegistryAddress(), panda.getAdminAddress(), panda.getRestProxyAddress()));
        } else {
            var kafka = new org.testcontainers.containers.KafkaContainer(confluent);
            serve(words[0].equals("old-kraft") ? kafka.withKraft() : kafka, kafka::getBootstrapServers);
        }
        System.exit(0);
    }

    static void serve(GenericContainer<?> kafka, Supplier<String> bootstrap) throws Exception {
        try (kafka) {
            kafka.start();
            System.out.println("bootstrap " + bootstrap.get().replace("PLAINTEXT://", ""));
            System.in.readAllBytes();
        }
    }
}
