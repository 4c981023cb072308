// HiveClient SCHEME:PORT...: a backlog, each QoS, a retained message and a will.
import com.hivemq.client.mqtt.MqttClient;
import com.hivemq.client.mqtt.MqttClientBuilder;
import com.hivemq.client.mqtt.MqttGlobalPublishFilter;
import com.hivemq.client.mqtt.datatypes.MqttQos;
import com.hivemq.client.mqtt.mqtt5.Mqtt5BlockingClient.Mqtt5Publishes;
import com.hivemq.client.mqtt.mqtt5.message.disconnect.Mqtt5DisconnectReasonCode;
import java.util.concurrent.TimeUnit;

public class HiveClient {
    static MqttClientBuilder client(String address, String name) {
        String[] parts = address.split(":");
        var builder = MqttClient.builder().identifier(name + address).serverHost("127.0.0.1")
            .serverPort(Integer.parseInt(parts[1]));
        if (parts[0].startsWith("ws")) {
            builder = builder.webSocketWithDefaultConfig();
        }
        return parts[0].matches("tls|wss") ? builder.sslWithDefaultConfig() : builder;
    }

    static void expect(Mqtt5Publishes messages, int size, MqttQos qos, boolean retain)
        throws InterruptedException {
        var got = messages.receive(30, TimeUnit.SECONDS).orElseThrow();
        if (got.getPayloadAsBytes().length != size || got.getQos() != qos
            || got.isRetain() != retain) {
            throw new AssertionError(got.toString());
        }
    }

    static void run(String topic) throws InterruptedException {
        var once = MqttQos.EXACTLY_ONCE;
        var reader = client(topic, "reader").useMqttVersion5().buildBlocking();
        var writer = client(topic, "writer").useMqttVersion5().buildBlocking();
        var old = client(topic, "old").useMqttVersion3().buildBlocking();
        var messages = reader.publishes(MqttGlobalPublishFilter.ALL);
        old.connect();
        old.publishWith().topic(topic).payload(new byte[1]).qos(once).retain(true).send();
        writer.connectWith().willPublish().topic(topic).applyWillPublish().send();
        reader.connectWith().sessionExpiryInterval(600).restrictions().topicAliasMaximum(4)
            .applyRestrictions().send();
        reader.subscribeWith().topicFilter(topic).qos(once).send();
        expect(messages, 1, once, true);
        for (int code = 2; code >= 0; code--) {
            var qos = MqttQos.fromCode(code);
            writer.publishWith().topic(topic).payload(new byte[70000]).qos(qos).send();
            expect(messages, 70000, qos, false);
        }
        reader.unsubscribeWith().topicFilter("none").send();
        reader.disconnect();
        old.publishWith().topic(topic).payload(new byte[2]).qos(once).send();
        reader.connectWith().cleanStart(false).send();
        expect(messages, 2, once, false);
        writer.disconnectWith()
            .reasonCode(Mqtt5DisconnectReasonCode.DISCONNECT_WITH_WILL_MESSAGE).send();
        expect(messages, 0, MqttQos.AT_MOST_ONCE, false);
    }

    public static void main(String[] addresses) {
        try {
            for (String address : addresses) {
                run(address);
                System.out.println("ok");
            }
        } catch (Throwable failure) {
            failure.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }
}
