package sdktest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/moldau/moldau/internal/testkit/jvm"
	"github.com/moldau/moldau/internal/testkit/ports"
)

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// MosquittoProgram returns the path of one of Mosquitto's tools, such as mosquitto_pub.
func MosquittoProgram(t *testing.T, name string) string {
	t.Helper()
	return need(t, "/usr/local/lib/devices/*bin/"+name, "/usr/*bin/"+name)
}

// Mosquitto starts an MQTT broker that persists its sessions and does not limit their queues. The
// arguments are more lines of mosquitto.conf.
func Mosquitto(t *testing.T, lines ...string) *Server {
	t.Helper()
	program, dir, at := MosquittoProgram(t, "mosquitto"), t.TempDir(), ports.Number(t)
	config := writeFile(t, filepath.Join(dir, "mosquitto.conf"), strings.Join(append([]string{
		"user root", "persistence true", "persistence_location " + dir + "/", "max_queued_messages 0", "allow_anonymous true", "set_tcp_nodelay true", "log_dest none",
		"listener " + strconv.Itoa(at) + " 127.0.0.1",
	}, lines...), "\n")+"\n")
	return serve(t, at, dir, func() *exec.Cmd { return exec.Command(program, "-c", config) }, syscall.SIGTERM, nil)
}

// RedisCLI returns the path of redis-cli.
func RedisCLI(t *testing.T) string {
	t.Helper()
	return need(t, "/usr/local/lib/devices/bin/redis-cli", "/usr/bin/redis-cli")
}

// Redis starts a Redis server with an append-only file. Stop kills the server. The arguments are
// more options of redis-server, in which {port} is the server's port and {free} is another free
// port.
func Redis(t *testing.T, options ...string) *Server {
	t.Helper()
	program, dir, at := need(t, "/usr/local/lib/devices/bin/redis-server", "/usr/bin/redis-server"), t.TempDir(), ports.Number(t)
	args := []string{"--port", strconv.Itoa(at), "--bind", "127.0.0.1", "--dir", dir, "--save", "", "--appendonly", "yes"}
	for _, option := range options {
		args = append(args, strings.NewReplacer("{port}", strconv.Itoa(at), "{free}", strconv.Itoa(ports.Number(t))).Replace(option))
	}
	return serve(t, at, dir, func() *exec.Cmd { return exec.Command(program, args...) }, syscall.SIGKILL, nil)
}

// RedisSentinel starts a sentinel with a configuration file, which the sentinel rewrites.
func RedisSentinel(t *testing.T, file string) *Server {
	t.Helper()
	program, at := need(t, "/usr/local/lib/devices/bin/redis-server", "/usr/bin/redis-server"), ports.Number(t)
	return serve(t, at, filepath.Dir(file), func() *exec.Cmd {
		return exec.Command(program, file, "--sentinel", "--port", strconv.Itoa(at), "--bind", "127.0.0.1")
	}, syscall.SIGKILL, nil)
}

// catalogSource serves the REST handlers of Apache Iceberg over a catalog in memory.
const catalogSource = `import org.apache.iceberg.rest.*;
import org.eclipse.jetty.servlet.*;

public class Catalog {
  public static void main(String[] args) throws Exception {
    var catalog = new org.apache.iceberg.inmemory.InMemoryCatalog();
    catalog.initialize("test", java.util.Map.of("warehouse", args[1]));
    var context = new ServletContextHandler();
    context.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTCatalogAdapter(catalog))), "/*");
    var server = new org.eclipse.jetty.server.Server(new java.net.InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])));
    server.setHandler(context);
    server.start();
    server.join();
  }
}
`

// IcebergCatalog starts an Iceberg REST catalog whose warehouse is "file://" followed by Dir.
func IcebergCatalog(t *testing.T) *Server {
	t.Helper()
	jars, java := filepath.Dir(need(t, "/usr/local/lib/iceberg-catalog/iceberg-core-*.jar")), jvm.Program(t)
	dir, at := t.TempDir(), ports.Number(t)
	source := writeFile(t, filepath.Join(dir, "Catalog.java"), catalogSource)
	return serve(t, at, dir, func() *exec.Cmd {
		return exec.Command(java, "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", jars+"/*", source, strconv.Itoa(at), "file://"+dir)
	}, syscall.SIGKILL, nil)
}
