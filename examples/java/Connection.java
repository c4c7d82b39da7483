import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.reflect.TypeToken;
import io.grpc.*;
import io.grpc.Status.Code;
import io.grpc.stub.MetadataUtils;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.BooleanSupplier;

/** A channel with retries, which the whole program can share. */
record Connection(ManagedChannel channel) implements AutoCloseable {
  private static final Set<Code> RETRIABLE = EnumSet.of(
      Code.UNAVAILABLE, Code.DEADLINE_EXCEEDED, Code.RESOURCE_EXHAUSTED,
      Code.INTERNAL, Code.CANCELLED, Code.UNKNOWN, Code.UNIMPLEMENTED); // Proxies report outages with these.

  static Connection open() throws IOException {
    var address = System.getenv().getOrDefault("BROKER_ADDRESS", "127.0.0.1:9290");
    var caFile = System.getenv("BROKER_CA_FILE");
    var user = System.getenv("BROKER_USER");
    var tls = TlsChannelCredentials.newBuilder();
    if (caFile != null) tls.trustManager(new File(caFile));
    var credentials = caFile == null && user == null ? InsecureChannelCredentials.create() : tls.build();
    var headers = new Metadata();
    if (user != null) {
      var login = (user + ":" + System.getenv("BROKER_PASSWORD")).getBytes(UTF_8);
      var name = Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);
      headers.put(name, "Basic " + Base64.getEncoder().encodeToString(login));
    }
    var serviceConfig = Files.readString(Path.of("proto/tidemark/v1/service-config.json"));
    return new Connection(Grpc.newChannelBuilder(address, credentials)
        .defaultServiceConfig(new Gson().fromJson(serviceConfig, new TypeToken<Map<String, Object>>() {}))
        .intercept(MetadataUtils.newAttachHeadersInterceptor(headers))
        .maxInboundMessageSize(Integer.MAX_VALUE)
        .build());
  }

  /** Calls {@code attempt} until it returns, its error is final, or {@code giveUp} is true. */
  <T> T retry(Callable<T> attempt, BooleanSupplier giveUp) throws Exception {
    for (var delayMs = 100; ; delayMs = Math.min(2 * delayMs, 1000)) {
      var began = System.nanoTime();
      try {
        return attempt.call();
      } catch (StatusRuntimeException error) {
        if (giveUp.getAsBoolean() || !RETRIABLE.contains(error.getStatus().getCode())) throw error;
        System.err.println("trying again: " + error.getMessage());
      }
      if (System.nanoTime() - began > TimeUnit.SECONDS.toNanos(5)) delayMs = 100;
      // The channel would keep using a dead host. New calls now get new connections, to the brokers that answer.
      channel.enterIdle();
      Thread.sleep(ThreadLocalRandom.current().nextInt(delayMs / 2, delayMs));
    }
  }

  @Override
  public void close() {
    channel.shutdownNow();
  }
}
