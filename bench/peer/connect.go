package peer

import (
	"errors"
	"os"
	"strings"

	"github.com/moldau/moldau/internal/testkit/ports"
)

// Connect is an installation of Apache's Connect worker with Debezium's PostgreSQL source and JDBC sink.
type Connect struct {
	runtime Kafka
	plugins string // a directory with one directory for each plugin
}

// FindConnect is like FindKafka for Connect. It links the plugins into the new directory dir.
func FindConnect(root, dir string) (c Connect, err error) {
	c.runtime, err = find(root, "connect")
	if err != nil {
		return c, err
	}
	c.plugins, err = dir, os.Mkdir(dir, 0o755)
	for _, project := range []string{"debezium", "debezium-jdbc"} {
		plugin, findErr := find(root, project)
		if findErr != nil {
			return c, findErr
		}
		err = errors.Join(err, os.Symlink(plugin.jars, dir+"/"+project))
	}
	return c, err
}

// Start starts a distributed worker with the properties file that it writes. Server.HTTP is its REST API.
func (c Connect) Start(brokers, file string) (*Server, error) {
	return startWorker(Spec{
		Name:    "java",
		Command: c.runtime.Program("org.apache.kafka.connect.cli.ConnectDistributed", file),
		Env:     []string{"JDK_JAVA_OPTIONS=-Xms1g -XX:+UseG1GC -XX:-UseDynamicNumberOfCompilerThreads"},
	}, brokers, file, "plugin.path="+c.plugins, "plugin.discovery=service_load")
}

// MoldauConnect is like Connect.Start for Moldau's worker.
func MoldauConnect(binary, brokers, file string) (*Server, error) {
	return startWorker(Spec{Name: "moldau", Command: []string{binary, "connect", "--config", file}}, brokers, file)
}

func startWorker(spec Spec, brokers, file string, properties ...string) (*Server, error) {
	addrs, err := ports.Reserve(1)
	if err != nil {
		return nil, err
	}
	spec.HTTP = addrs[0]
	const converter = "org.apache.kafka.connect.json.JsonConverter"
	properties = append(properties, "bootstrap.servers="+brokers, "listeners=http://"+spec.HTTP,
		"group.id=workers-"+spec.Name, "key.converter="+converter, "value.converter="+converter)
	for _, store := range []string{"config", "offset", "status"} {
		properties = append(properties, store+".storage.topic="+spec.Name+"-"+store,
			store+".storage.replication.factor=1")
	}
	err = os.WriteFile(file, []byte(strings.Join(properties, "\n")), 0o600)
	if err != nil {
		return nil, err
	}
	return Start(spec)
}
