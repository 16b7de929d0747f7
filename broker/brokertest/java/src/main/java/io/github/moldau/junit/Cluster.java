package io.github.moldau.junit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A cluster in a child process, which never outlives the JVM. It starts at its first use.
 *
 * <p>With {@code @RegisterExtension}, a static field has one cluster for the class, and an instance
 * field has one for each test.
 *
 * @param <T> the subclass
 */
public abstract sealed class Cluster<T extends Cluster<T>>
    implements BeforeAllCallback, BeforeEachCallback, AutoCloseable
    permits MoldauBroker, MoldauSimulation {
  private static final int LOG_LENGTH_MAX = 8000;

  private final List<String> args;
  private Process process;
  private CompletableFuture<String> log;
  private String addresses;

  /** The number of running classes and tests that use the cluster. */
  private int users;

  Cluster(String... command) {
    args = new ArrayList<>(List.of(command));
    args.addAll(List.of("--format=json", "--exit-with-stdin"));
  }

  /** Creates a topic at the start. */
  public T topic(String name, int partitions) {
    return flag("--topic=" + name + ":" + partitions);
  }

  /** Sets a broker property, such as {@code auto.create.topics.enable}. */
  public T property(String name, Object value) {
    return flag("--set=" + name + "=" + value);
  }

  /** Adds a Schema Registry. */
  public T registry() {
    return flag("--registry");
  }

  /** Returns the value for {@code bootstrap.servers}. */
  public String bootstrapServers() {
    return address("kafka");
  }

  /** Returns the URL of the Schema Registry. */
  public String registryUrl() {
    return address("registry");
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    beforeEach(context);
  }

  @Override
  public synchronized void beforeEach(ExtensionContext context) {
    start();
    users++;
    // JUnit closes its store after all callbacks, so Spring can close its clients first.
    context.getStore(ExtensionContext.Namespace.GLOBAL).put(new Object(), new Use(this));
  }

  /** Stops the cluster. It throws if the cluster has failed, or if an incident never occurred. */
  @Override
  public synchronized void close() {
    if (process == null) {
      return;
    }
    Process stopping = process;
    process = null;
    try {
      stopping.getOutputStream().close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    int status = stopping.onExit().join().exitValue();
    if (status != 0) {
      throw new IllegalStateException("moldau exited with status " + status + ":\n" + log.join());
    }
  }

  @SuppressWarnings("unchecked") // the permitted subclasses pass themselves as T
  synchronized T flag(String flag) {
    if (process != null) {
      throw new IllegalStateException("the cluster is running: set its options before you use it");
    }
    args.add(flag);
    return (T) this;
  }

  synchronized String address(String name) {
    start();
    return field(addresses, name, "the cluster has no Schema Registry: add it with registry()");
  }

  /** Returns a string in a flat JSON object. A JSON library could conflict with the test's own. */
  static String field(String json, String name, String missing) {
    var match = Pattern.compile('"' + name + "\":\"((?:[^\"\\\\]++|\\\\.)*+)").matcher(json);
    if (!match.find()) {
      throw new IllegalStateException(missing);
    }
    return match.group(1).replaceAll("\\\\([\"\\\\])", "$1");
  }

  private void start() {
    if (process != null) {
      return;
    }
    try {
      var command = new ArrayList<>(args);
      command.addFirst(Binary.path());
      Process started = new ProcessBuilder(command).start();
      process = started;
      var thread = Thread.ofPlatform().name("moldau-log").daemon();
      log = CompletableFuture.supplyAsync(() -> forward(started), thread::start);
      addresses = started.inputReader(StandardCharsets.UTF_8).readLine();
    } catch (IOException e) {
      throw new UncheckedIOException("cannot run moldau: " + e.getMessage(), e);
    }
    if (addresses == null) {
      close();
      throw new IllegalStateException("moldau exited before it was ready");
    }
  }

  /** Copies the log to System.err, which test runners capture, and returns its end. */
  private static String forward(Process process) {
    var tail = new StringBuilder();
    process.errorReader(StandardCharsets.UTF_8).lines().forEach(line -> {
      System.err.println(line);
      tail.append(line).append('\n').delete(0, Math.max(0, tail.length() - LOG_LENGTH_MAX));
    });
    return tail.toString().strip();
  }

  /** The use by one class or test. JUnit before 5.13 closes only a CloseableResource. */
  @SuppressWarnings("deprecation")
  private record Use(Cluster<?> cluster)
      implements AutoCloseable, ExtensionContext.Store.CloseableResource {
    @Override
    public void close() {
      synchronized (cluster) {
        if (--cluster.users == 0) {
          cluster.close();
        }
      }
    }
  }
}
