import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.util.concurrent.TimeUnit;
import ringtail.v1.CollectRequest;
import ringtail.v1.CollectorGrpc;
import ringtail.v1.Event;
import ringtail.v1.Revenue;

/** Sends an order to Ringtail: {@code RINGTAIL_KEY=... send 127.0.0.1:7001 example.org}. */
public final class Send {
    public static void main(String[] arguments) {
        if (arguments.length != 2) {
            System.err.println("usage: send ADDRESS SITE");
            System.exit(1);
        }
        var order = Event.newBuilder()
                // An event with the same id counts once, so it is safe to send it again.
                .setIdText("order-1001")
                .setName("purchase")
                .setOrderId("1001")
                .setUserId("customer-7")
                .setRevenue(Revenue.newBuilder().setAmount("59.90").setCurrency("USD"))
                .putProps("client", "java");
        var request = CollectRequest.newBuilder().setSite(arguments[1]).addEvents(order).build();
        var headers = new Metadata();
        headers.put(key("authorization"), "Bearer " + System.getenv("RINGTAIL_KEY"));

        // Use TlsChannelCredentials for a node with TLS.
        var channel = Grpc.newChannelBuilder(arguments[0], InsecureChannelCredentials.create()).build();
        try {
            var response = CollectorGrpc.newBlockingStub(channel)
                    .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
                    .withCompression("gzip")
                    .withDeadlineAfter(30, TimeUnit.SECONDS)
                    .collect(request);
            for (var dropped : response.getDroppedList()) {
                System.out.printf(
                        "event %d was dropped: %s %s%n", dropped.getPosition(), dropped.getReason(), dropped.getError());
            }
            System.out.printf("%d accepted, %d duplicate%n", response.getAccepted(), response.getDuplicate());
        } catch (StatusRuntimeException error) {
            var kind = error.getTrailers() == null ? null : error.getTrailers().get(key("ringtail-error-kind"));
            System.err.printf("failed (%s): %s%n", kind == null ? "unknown" : kind, error.getMessage());
            System.exit(1);
        } finally {
            channel.shutdownNow();
        }
    }

    private static Metadata.Key<String> key(String name) {
        return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
    }
}
