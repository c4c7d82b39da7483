import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.grpc.*;
import java.util.Optional;
import java.util.concurrent.*;
import tidemark.v1.Liveness;

/** One call with streams and heartbeats in both directions. Closing it cancels the call. */
final class Stream<Request, Response> extends ClientCall.Listener<Response> implements AutoCloseable {
  private static final int HEARTBEAT_MS = 1000;
  static final Liveness LIVENESS =
      Liveness.newBuilder().setHeartbeatIntervalMs(HEARTBEAT_MS).setClientTimeoutMs(10_000).build();

  private final ClientCall<Request, Response> call;
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final BlockingQueue<Optional<Response>> responses = new LinkedBlockingQueue<>();
  private volatile Status status;
  private boolean isSending = true;

  Stream(Channel channel, MethodDescriptor<Request, Response> method, Request first, Request heartbeat) {
    call = channel.newCall(method, CallOptions.DEFAULT);
    call.start(this, new Metadata());
    send(first);
    timer.scheduleWithFixedDelay(() -> send(heartbeat), HEARTBEAT_MS, HEARTBEAT_MS, MILLISECONDS);
  }

  synchronized void send(Request request) {
    if (isSending) call.sendMessage(request);
  }

  /** Returns the next response. The watchdog runs only here, so slow processing does not trigger it. */
  Response receive() throws InterruptedException {
    call.request(1);
    var response = responses.poll(3 * HEARTBEAT_MS, MILLISECONDS);
    if (response == null) throw Status.UNAVAILABLE.withDescription("no heartbeat").asRuntimeException();
    if (response.isPresent()) return response.get();
    if (!status.isOk()) throw status.asRuntimeException();
    if (isSending) throw Status.UNAVAILABLE.withDescription("the stream has ended early").asRuntimeException();
    return null;
  }

  /** Closes the sending side, and waits until the broker has handled all requests. */
  void finish() throws InterruptedException {
    synchronized (this) {
      isSending = false;
      call.halfClose();
    }
    while (receive() != null) {}
  }

  @Override
  public void onMessage(Response response) {
    responses.add(Optional.of(response));
  }

  @Override
  public void onClose(Status status, Metadata trailers) {
    this.status = status;
    responses.add(Optional.empty());
  }

  @Override
  public synchronized void close() {
    isSending = false;
    timer.shutdown();
    call.cancel("closed by the client", null);
  }
}
