package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/cmd/internal/node/container"
	"github.com/moldau/moldau/internal/service"
)

// describeContainer returns what a container runs with the given variables, or its error.
func describeContainer(environ []string) string {
	def, err := container.Role(services(), environ)
	if err != nil {
		return "error: " + err.Error()
	} else if def == nil {
		return "a node"
	}
	loaded, err := container.LoadService(def, nil, environ, true, func(string) ([]byte, error) { return []byte("\ufeffKafkaClient { M required; };\r\n"), nil })
	if err != nil {
		return "error: " + err.Error()
	}
	_, warnings, err := service.Load(def, loaded.Properties)
	if err != nil {
		return "error: " + err.Error()
	}
	text := def.Name
	for _, p := range loaded.Properties {
		if !strings.HasSuffix(p.Name, "bootstrap.servers") {
			text += " " + p.Name + "=" + p.Value
		}
	}
	return fmt.Sprintf("%s; %d warnings", text, len(loaded.Warnings)+len(warnings))
}

func TestVariablesOfServices(t *testing.T) {
	const registry, connect, sql = "SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS=b:1 ", "CONNECT_BOOTSTRAP_SERVERS=b:1 ", "KSQL_BOOTSTRAP_SERVERS=b:1 "
	for _, c := range [][2]string{
		{"", "a node"},
		{"SCHEMA_REGISTRY_URL=http://r CONNECT_PORT=tcp://10.0.0.1:8083 KSQL_SERVICE_HOST=10.0.0.2", "a node"},
		{connect + "KAFKA_CFG_NODE_ID=1", "a node"},
		{connect + sql, "error: CONNECT_BOOTSTRAP_SERVERS and KSQL_BOOTSTRAP_SERVERS select different services"},
		{"ZOOKEEPER_CLIENT_PORT=2181", "error: the variables configure ZooKeeper"},
		{"CONFIG_STORAGE_TOPIC=c", "error: the variables are those of Debezium's"},
		{"SCHEMA_REGISTRY_KAFKASTORE_CONNECTION_URL=z:2181", "error: SCHEMA_REGISTRY_KAFKASTORE_CONNECTION_URL is not supported because ZooKeeper is not used: set SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS="},
		{registry + "SCHEMA_REGISTRY_PORT=tcp://10.0.0.1:80 SCHEMA_REGISTRY_SERVICE_PORT_HTTPS=443", "registry listeners=http://0.0.0.0:8081; 0 warnings"},
		{registry + "SCHEMA_REGISTRY_LISTENERS=http://r:1 SCHEMA_REGISTRY_LOG4J_ROOT_LOGLEVEL=WARN MOLDAU_LOG_FORMAT=json", "registry moldau.log.format=json listeners=http://r:1; 1 warnings"},
		{registry + "SCHEMA_REGISTRY_AUTHENTICATON_METHOD=BASIC", `error: unknown setting "authenticaton.method" resembles a security setting`},
		{registry + "SCHEMA_REGISTRY_RESOURCE_EXTENSION_CLASS=X", "error: setting resource.extension.class is not supported"},
		{registry + "SCHEMA_REGISTRY_KAFKASTORE_SECURITY_PROTOCOL=SASL_SSL SCHEMA_REGISTRY_OPTS=-Djava.security.auth.login.config=f", "registry kafkastore.security.protocol=SASL_SSL sasl.jaas.config=M required; "},
		{connect + "CONNECT_REST_PORT=28083 CONNECT_REST_ADVERTISED_HOST_NAME=c KAFKA_HEAP_OPTS=-Xmx1g", "connect host.name=c listeners=http://0.0.0.0:28083; 0 warnings"},
		{connect + "CONNECT_PRODUCER_CONFLUENT_MONITORING_INTERCEPTOR_SASL_MECHANISM=PLAIN", "connect listeners=http://0.0.0.0:8083; 1 warnings"},
		{connect + "CONNECT_PRODUCER_SECURITY_PROTOCOL=SSL", "error: setting producer.security.protocol differs"},
		{sql + "KSQL_KSQL_SERVICE_ID=a KSQL_CACHE_MAX_BYTES_BUFFERING=0 KSQL_CONFIG_DIR=/etc/ksql", "sql ksql.streams.cache.max.bytes.buffering=0 ksql.service.id=a listeners=http://0.0.0.0:8088; 1 warnings"},
		{sql + "KSQL_OPTS=-Dauthentication.method=BASIC", "sql authentication.method=BASIC "},
	} {
		if got := describeContainer(strings.Fields(c[0])); !strings.HasPrefix(got, c[1]) {
			t.Errorf("%s: got\n%s\nwant\n%s", c[0], got, c[1])
		}
	}
}

func TestUsersOwnVariables(t *testing.T) {
	load := func(variable string, alone bool) error {
		def, err := container.Role(services(), []string{"CONNECT_GROUP_ID=g"})
		if err != nil {
			t.Fatal(err)
		}
		environ := []string{"CONNECT_" + variable + "=x", "CONNECT_SSL_KEY_PASSWORD=${env:CONNECT_TLS_KEY_PASSPHRASE}"}
		loaded, err := container.LoadService(def, nil, environ, alone, nil)
		if err == nil {
			_, _, err = service.Load(def, loaded.Properties)
		}
		return err
	}
	for _, alone := range []bool{false, true} {
		for name := range strings.FieldsSeq(`DB_PASSWORD PASSWORD ADMIN_PASSWORD SASL_PASSWORD CLIENT_SECRET AWS_SECRET_ACCESS_KEY
			PG_SSL_MODE SALESFORCE_LOGIN_URL MYSQL_ROOT_PASSWORD SOURCE_DB_PASSWORD TLS_KEY_PASSPHRASE`) {
			if err := load(name, alone); err != nil {
				t.Errorf("CONNECT_%s: %v", name, err)
			}
		}
		for name := range strings.FieldsSeq(`AUTHENTICATON_METHOD SECURTY_PROTOCOL SSL_CLIENT_AUTH SSL_KEYSTORE_PASWORD LISTENRS
			LISTENRS_HTTPS_SSL_CIPHER_SUITES ADMIN_LISTENERS PUBLIC_KEY_PATH LDAP_USER_SEARCH_BASE OAUTHBEARER_JWKS_ENDPOINT_URL
			CONFLUENT_METADATA_BOOTSTRAP_SERVER_URLS PRODUCER_SECURITY_PROTOCOL REST_SERVLET_INITIALIZOR_CLASSES`) {
			if load(name, alone) == nil {
				t.Errorf("CONNECT_%s was ignored", name)
			}
		}
	}
}
