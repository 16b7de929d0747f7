package io.github.moldau.junit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.stream.Collectors;

/** Three Kafka-compatible brokers in memory that suffer incidents. */
public final class MoldauSimulation extends Cluster<MoldauSimulation> {
  /** Returns a cluster that has not started yet. */
  public MoldauSimulation() {
    super("sim", "serve");
  }

  /** Sets the seed, which determines the plans of the incidents. */
  public MoldauSimulation seed(long seed) {
    return flag("--seed=" + seed);
  }

  /** Sets the time without new effects that a verdict waits for. The default is five seconds. */
  public MoldauSimulation settle(Duration time) {
    return flag("--settle=" + time.toMillis() + "ms");
  }

  /** Arms an incident, such as {@code lost-ack}. */
  public void inject(String incident) {
    call("/inject", "{\"incident\":%s}".formatted(quote(incident)));
  }

  /** Arms an incident that only one client triggers. A final {@code *} matches any suffix. */
  public void inject(String incident, String clientId) {
    String body = "{\"incident\":%s,\"client_id\":%s}";
    call("/inject", body.formatted(quote(incident), quote(clientId)));
  }

  /** Declares that an effect must occur exactly once, after the earlier ones with the same key. */
  public void expect(String key, String id) {
    call("/expect", "{\"key\":%s,\"id\":%s}".formatted(quote(key), quote(id)));
  }

  /** Records that an effect has occurred. */
  public void report(String key, String id) {
    call("/report", "{\"key\":%s,\"id\":%s}".formatted(quote(key), quote(id)));
  }

  /** Blocks while the incident {@code consumer-paused} pauses this client. */
  public void pausePoint(String clientId) {
    call("/pause-point", "{\"client_id\":%s}".formatted(quote(clientId)));
  }

  /** Is like {@link #verify(Duration, String...)} with a timeout of 30 seconds. */
  public void verify(String... allow) {
    verify(Duration.ofSeconds(30), allow);
  }

  /**
   * Waits for the verdict, and throws an AssertionError if it fails.
   *
   * @param timeout limits the time without progress
   * @param allow the anomalies that pass, such as {@code duplicated}
   */
  public void verify(Duration timeout, String... allow) {
    String allowed = URLEncoder.encode(String.join(",", allow), StandardCharsets.UTF_8);
    call("/verdict?timeout=" + timeout.toMillis() + "ms&allow=" + allowed, null);
  }

  private void call(String path, String body) {
    try {
      var url = URI.create(address("http") + path).toURL();
      var connection = (HttpURLConnection) url.openConnection(Proxy.NO_PROXY);
      if (body != null) {
        connection.setDoOutput(true);
        connection.setFixedLengthStreamingMode(body.length()); // the JDK never repeats such a POST
        connection.getOutputStream().write(body.getBytes(StandardCharsets.US_ASCII));
      }
      int status = connection.getResponseCode();
      try (var in = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
        String text = new String(in.readAllBytes(), StandardCharsets.UTF_8);
        if (status == HttpURLConnection.HTTP_CONFLICT) {
          throw new AssertionError(field(text, "error", text));
        } else if (status >= 400) {
          throw new IllegalArgumentException(field(text, "error", text));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns a JSON string in ASCII. A null, such as the key of a record, becomes "". */
  private static String quote(String text) {
    var units = (text == null ? "" : text).chars().mapToObj("\\u%04x"::formatted);
    return units.collect(Collectors.joining("", "\"", "\""));
  }
}
