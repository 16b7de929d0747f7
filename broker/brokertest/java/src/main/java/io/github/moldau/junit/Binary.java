package io.github.moldau.junit;

import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Objects;

/** Extracts the binary once for each JVM, so that no file remains even if the JVM is killed. */
final class Binary {
  /** Deletes its argument when its standard input closes. */
  private static final String JANITOR = "trap '' HUP INT TERM; read -r line; rm -f -- \"$0\"";

  private static String path;

  /** The open file or the janitor. The garbage collector would close it. */
  private static Object holder;

  private Binary() {}

  static synchronized String path() throws IOException {
    if (path == null) {
      String given = Objects.toString(System.getenv("MOLDAU_BINARY"), "");
      path = given.isEmpty() ? extract().toString() : given;
    }
    return path;
  }

  private static Path extract() throws IOException {
    String os = System.getProperty("os.name").replace("Linux", "linux").replace("Mac OS X", "osx");
    String arch = System.getProperty("os.arch").replace("amd64", "x86_64");
    String platform = os + "-" + arch.replace("aarch64", "aarch_64");
    try (InputStream binary = Binary.class.getResourceAsStream(platform + "/moldau")) {
      if (binary == null) {
        throw new IOException(
            "the class path has no binary for " + platform + ": Moldau has a jar for each of"
                + " linux-x86_64, linux-aarch_64, osx-x86_64 and osx-aarch_64");
      }
      var mode = PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));
      Path file = Files.createTempFile("moldau", "", mode).toRealPath();
      if (os.equals("linux")) {
        file = unlink(file);
      } else { // macOS cannot run a file without a name
        holder = new ProcessBuilder("/bin/sh", "-c", JANITOR, file.toString()).start();
      }
      try (var out = Files.newOutputStream(file)) {
        binary.transferTo(out);
      }
      return file;
    }
  }

  /** Deletes a file, and returns a path that reaches it until the JVM exits. */
  private static Path unlink(Path file) throws IOException {
    holder = FileChannel.open(file);
    Files.delete(file);
    try (var descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd").toRealPath())) {
      for (Path descriptor : descriptors) {
        if (descriptor.toFile().isFile() && target(descriptor).equals(file + " (deleted)")) {
          return descriptor;
        }
      }
    }
    throw new IOException("cannot find " + file + " in /proc/self/fd: set MOLDAU_BINARY");
  }

  private static String target(Path descriptor) {
    try {
      return Files.readSymbolicLink(descriptor).toString();
    } catch (IOException closedByAnotherThread) {
      return "";
    }
  }
}
