import module java.base;
import javax.tools.ToolProvider;

import org.apache.kafka.common.utils.*; // contains Exit up to 4.3
import org.apache.kafka.common.utils.internals.*; // contains Exit since 4.4

/**
 * Runs the main classes of Kafka's tools sequentially in one JVM, because starting a JVM costs two seconds of CPU time.
 * Each main method gets its own standard streams and exit code, as if it ran in a separate process.
 *
 * A request consists of the class name or source file, the number of arguments, the arguments, and the standard input.
 * A response consists of the exit code, the standard output and the standard error. A string is encoded as a four-byte
 * length followed by UTF-8.
 */
public final class Host {
    /** Thrown by Exit.exit, so that the tool stops but the JVM keeps running. */
    private static final class Exited extends Error {
        final int code;

        Exited(int code) {
            super("exit " + code, null, false, false);
            this.code = code;
        }
    }

    /** A stream with a replaceable target, because loggers keep the first stream that they see. */
    private static final class Switch extends OutputStream {
        volatile OutputStream target = OutputStream.nullOutputStream();

        @Override
        public void write(int b) throws IOException {
            target.write(b);
        }

        @Override
        public void write(byte[] b, int off, int len) throws IOException {
            target.write(b, off, len);
        }
    }

    public static void main(String[] args) throws Exception {
        DataInputStream requests = new DataInputStream(System.in);
        DataOutputStream answers = new DataOutputStream(System.out);
        Switch out = new Switch();
        Switch err = new Switch();
        System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(err, true, StandardCharsets.UTF_8));
        // Keep the first exit code. Tools catch the exception from exit and call exit again.
        int[] code = new int[1];
        Exit.Procedure exit = (status, message) -> {
            if (code[0] < 0) {
                code[0] = status;
                out.target = OutputStream.nullOutputStream(); // a process would print nothing more
                err.target = OutputStream.nullOutputStream();
            }
            throw new Exited(status);
        };
        Exit.setExitProcedure(exit);
        Exit.setHaltProcedure(exit);
        // Some tools close their clients only in a shutdown hook.
        List<Runnable> hooks = Collections.synchronizedList(new ArrayList<>());
        Exit.setShutdownHookAdder((name, hook) -> hooks.add(hook));
        while (true) {
            String main;
            try {
                main = text(requests);
            } catch (EOFException e) {
                Runtime.getRuntime().halt(0);
                return;
            }
            String[] arguments = new String[requests.readInt()];
            for (int i = 0; i < arguments.length; i++) {
                arguments[i] = text(requests);
            }
            System.setIn(new ByteArrayInputStream(bytes(requests)));
            ByteArrayOutputStream printed = new ByteArrayOutputStream();
            ByteArrayOutputStream complained = new ByteArrayOutputStream();
            out.target = printed;
            err.target = complained;
            code[0] = -1;
            int status = run(main, arguments);
            out.target = printed;
            err.target = complained;
            List<Runnable> last = List.copyOf(hooks);
            hooks.clear();
            last.forEach(Runnable::run);
            System.out.flush();
            System.err.flush();
            answers.writeInt(code[0] < 0 ? status : code[0]);
            write(answers, printed.toByteArray());
            write(answers, complained.toByteArray());
            answers.flush();
        }
    }

    /** Runs main and returns the exit code that the JVM would have. */
    private static int run(String main, String[] arguments) {
        try {
            load(main).getMethod("main", String[].class).invoke(null, (Object) arguments);
            return 0;
        } catch (InvocationTargetException e) {
            if (!(e.getCause() instanceof Exited)) {
                e.getCause().printStackTrace();
            }
            return 1;
        } catch (ReflectiveOperationException | IOException e) {
            e.printStackTrace();
            return 1;
        }
    }

    /** Loads a class by name, or compiles and loads it from a source file. */
    private static Class<?> load(String main) throws ClassNotFoundException, IOException {
        if (!main.endsWith(".java")) {
            return Class.forName(main);
        }
        Path into = Files.createTempDirectory("classes");
        ToolProvider.getSystemJavaCompiler().run(null, null, System.err, "-d", into.toString(), "-cp", System.getProperty("java.class.path"), main);
        URLClassLoader loader = new URLClassLoader(new URL[] {into.toUri().toURL()}, Host.class.getClassLoader());
        List<Path> compiled;
        try (Stream<Path> files = Files.list(into)) {
            compiled = files.toList();
        }
        for (Path file : compiled) { // load eagerly, so that the files can be deleted
            loader.loadClass(file.getFileName().toString().replace(".class", ""));
            Files.delete(file);
        }
        Files.delete(into);
        return loader.loadClass(Path.of(main).getFileName().toString().replace(".java", ""));
    }

    private static byte[] bytes(DataInputStream in) throws IOException {
        return in.readNBytes(in.readInt());
    }

    private static String text(DataInputStream in) throws IOException {
        return new String(bytes(in), StandardCharsets.UTF_8);
    }

    private static void write(DataOutputStream out, byte[] b) throws IOException {
        out.writeInt(b.length);
        out.write(b);
    }
}
