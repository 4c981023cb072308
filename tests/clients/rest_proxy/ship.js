// Sends numbered records to the proxies at the given URLs until its input ends, and prints those of
// each request that has succeeded. Like a log shipper, it looks only at the status.
import KafkaRest from "kafka-rest";

let next = 0;
let isOpen = true;
process.stdin.on("end", () => (isOpen = false)).resume();

function ship(topic) {
  const values = Array.from({ length: 10 }, () => String(next++));
  const records = values.map((value) => ({ key: value, value }));
  topic.produce(records, (error) => {
    if (!error) {
      console.log(values.join("\n"));
    }
    if (isOpen) {
      setTimeout(ship, error ? 50 : 5, topic);
    }
  });
}

for (const url of process.argv.slice(2)) {
  ship(new KafkaRest({ url }).topic("t"));
}
