import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.utils.internals.AppInfoParser;

/**
 * Sends events to Kafka from many producers, each with one request in flight. Kafka's own load tool cannot fix the number of
 * events in a request.
 *
 * <p>Usage: Producers.java BROKERS PARTITIONS PRODUCERS. The program creates the topic, prints Kafka's version, and then answers
 * each line of its input with one line:
 *
 * <ul>
 *   <li>{@code send BATCH FILE} sends a file with one event per line, whose key precedes the first tab. Each BATCH consecutive
 *       events must have the same key. The answer is the number of acknowledged events, the number of requests, and the
 *       duration in microseconds.
 *   <li>{@code count} answers with the number of events that all replicas have.
 * </ul>
 */
public class Producers {
    static final String TOPIC = "events";
    static final short REPLICAS = 3;

    public static void main(String[] arguments) {
        try {
            serve(arguments[0], Integer.parseInt(arguments[1]), Integer.parseInt(arguments[2]));
            System.exit(0);
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    static void serve(String brokers, int partitions, int producerCount) throws Exception {
        var admin = Admin.create(Map.of("bootstrap.servers", brokers, "default.api.timeout.ms", 180_000));
        while (admin.describeCluster().nodes().get().size() < REPLICAS) {
            Thread.sleep(200);
        }
        var topic = new NewTopic(TOPIC, partitions, REPLICAS).configs(Map.of("min.insync.replicas", "2"));
        admin.createTopics(List.of(topic)).all().get();
        var producers = new ArrayList<KafkaProducer<byte[], byte[]>>();
        // The long delay leaves it to `flush` to end a batch.
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", brokers, "acks", "all", "linger.ms", 60_000, "batch.size", 65_536,
                "enable.metrics.push", false);
        for (int number = 0; number < producerCount; number++) {
            producers.add(new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
        }
        System.out.println(AppInfoParser.getVersion());
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ", 3);
            System.out.println(switch (words[0]) {
                case "send" -> send(producers, Integer.parseInt(words[1]), read(Path.of(words[2])));
                case "count" -> Long.toString(count(admin));
                default -> throw new IllegalArgumentException("unknown command: " + line);
            });
        }
    }

    static List<ProducerRecord<byte[], byte[]>> read(Path file) throws Exception {
        try (var lines = Files.lines(file)) {
            return lines.map(line -> line.split("\t", 2))
                    .map(parts -> new ProducerRecord<>(
                            TOPIC, parts[0].getBytes(StandardCharsets.UTF_8), parts[1].getBytes(StandardCharsets.UTF_8)))
                    .toList();
        }
    }

    static String send(List<KafkaProducer<byte[], byte[]>> producers, int batch, List<ProducerRecord<byte[], byte[]>> events)
            throws Exception {
        var next = new AtomicInteger();
        var tasks = new ArrayList<Callable<Long>>();
        for (var producer : producers) {
            tasks.add(() -> {
                long acknowledged = 0;
                for (int first; (first = next.getAndAdd(batch)) < events.size(); ) {
                    acknowledged += sendRequest(producer, events.subList(first, first + batch));
                }
                return acknowledged;
            });
        }
        var threads = Executors.newFixedThreadPool(producers.size());
        long requestsBefore = requests(producers);
        long started = System.nanoTime();
        long acknowledged = 0;
        for (var task : threads.invokeAll(tasks)) {
            acknowledged += task.get();
        }
        long micros = (System.nanoTime() - started) / 1000;
        threads.shutdown();
        return acknowledged + " " + (requests(producers) - requestsBefore) + " " + micros;
    }

    static int sendRequest(KafkaProducer<byte[], byte[]> producer, List<ProducerRecord<byte[], byte[]>> events)
            throws InterruptedException, ExecutionException {
        var acknowledgements = new ArrayList<Future<RecordMetadata>>();
        for (var event : events) {
            acknowledgements.add(producer.send(event));
        }
        producer.flush();
        for (var acknowledgement : acknowledgements) {
            acknowledgement.get();
        }
        return acknowledgements.size();
    }

    static long requests(List<KafkaProducer<byte[], byte[]>> producers) {
        return producers.stream()
                .flatMap(producer -> producer.metrics().values().stream())
                .filter(metric -> metric.metricName().group().equals("producer-metrics"))
                .filter(metric -> metric.metricName().name().equals("request-total"))
                .mapToLong(metric -> ((Number) metric.metricValue()).longValue())
                .sum();
    }

    /** Returns the sum of the high watermarks. Fails if a replica is not in sync. */
    static long count(Admin admin) throws Exception {
        var latest = new HashMap<TopicPartition, OffsetSpec>();
        for (var partition : admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC).partitions()) {
            if (partition.isr().size() != REPLICAS) {
                throw new IllegalStateException("a replica is not in sync: " + partition);
            }
            latest.put(new TopicPartition(TOPIC, partition.partition()), OffsetSpec.latest());
        }
        return admin.listOffsets(latest).all().get().values().stream().mapToLong(result -> result.offset()).sum();
    }
}
