package connect_test

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// examplesEnv names a checkout of the repository debezium/debezium-examples.
const examplesEnv = "DEBEZIUM_EXAMPLES"

// missingPlugin matches the rejections of the examples that need a Java plugin.
var missingPlugin = regexp.MustCompile(`unknown converter io\.apicurio\.|unknown transform [\w.]+\.(ExpandJsonSmt|MnistToCsv|MongoEventRouter)|signal channel http is not supported`)

// TestDebeziumExamples starts each example configuration whose connector is compiled in. It changes
// only the addresses of servers and the directory of secrets, and it creates the users and the empty
// databases that the configuration names. Each task must run, unless it needs a Java plugin.
func TestDebeziumExamples(t *testing.T) {
	dir := os.Getenv(examplesEnv)
	if dir == "" {
		peer.LeaveOut(t, "Debezium's examples", examplesEnv+" is not set")
	}
	examples := readExamples(t, dir)
	h := &hosts{t: t, brokers: fakeCluster(t), postgres: sdktest.Postgres(t), mysql: sdktest.MariaDBWithBinlog(t), search: sdktest.OpenSearch(t)}
	h.startMongoDB()
	h.writeSecrets()
	o, started := start(t, h.brokers, "config.providers.allowed.paths="+h.secrets), 0
	for i, path := range sdk.SortedKeys(examples) {
		config, name := examples[path], fmt.Sprint("example", i)
		h.replace(config)
		status, reply := o.call("PUT", "/connectors/"+name+"/config", config)
		if status == http.StatusCreated {
			eventually(t, "true", func() string {
				_, reply = o.call("GET", "/connectors/"+name+"/tasks/0/status", nil)
				return fmt.Sprint(strings.Contains(reply, "RUNNING") || strings.Contains(reply, "FAILED"))
			})
			o.must("DELETE", "/connectors/"+name, nil)
		}
		switch {
		case strings.Contains(reply, "RUNNING"):
			started++
		case status == http.StatusBadRequest && missingPlugin.MatchString(reply):
			t.Logf("%s: %s", path, missingPlugin.FindString(reply))
		default:
			t.Errorf("%s: %s", path, reply)
		}
	}
	t.Logf("%d of %d configurations start", started, len(examples))
	if started == 0 {
		t.Errorf("%s has no usable example", dir)
	}
}

// readExamples returns the configurations for known connectors, by path.
func readExamples(t *testing.T, dir string) map[string]map[string]any {
	found := map[string]map[string]any{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".json") {
			return err
		}
		text, err := fs.ReadFile(os.DirFS(dir), path)
		var config map[string]any
		if err != nil || json.Unmarshal(text, &config) != nil {
			return err
		}
		if inner, ok := config["config"].(map[string]any); ok {
			config = inner
		}
		class, _ := config["connector.class"].(string)
		if _, err := worker.Connectors(connect.Connectors()).Find(class); err == nil {
			delete(config, "name")
			found[path] = config
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// hosts holds the servers that replace those of the examples.
type hosts struct {
	t                       *testing.T
	brokers, mongo, secrets string
	postgres, mysql, search *sdktest.Server
}

// mongoHosts matches the hosts of a MongoDB connection string.
var mongoHosts = regexp.MustCompile(`^(mongodb://(?:[^@/]*@)?)[^/?]+`)

// startMongoDB starts the replica set of the examples, with their users.
func (h *hosts) startMongoDB() {
	h.mongo = fmt.Sprint("127.0.0.1:", sdktest.MongoDB(h.t, "--replSet", "rs0").Port)
	client, err := mongo.Connect(options.Client().SetHosts([]string{h.mongo}).SetDirect(true))
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { _ = client.Disconnect(h.t.Context()) }) // the server stops next
	for _, command := range []bson.D{
		{{Key: "replSetInitiate", Value: bson.M{"_id": "rs0", "members": bson.A{bson.M{"_id": 0, "host": h.mongo}}}}},
		{{Key: "createUser", Value: "debezium"}, {Key: "pwd", Value: "dbz"}, {Key: "roles", Value: bson.A{"root"}}},
		{{Key: "createUser", Value: "admin"}, {Key: "pwd", Value: "admin"}, {Key: "roles", Value: bson.A{"root"}}},
	} {
		eventually(h.t, "<nil>", func() string { return fmt.Sprint(client.Database("admin").RunCommand(h.t.Context(), command).Err()) })
	}
}

// writeSecrets creates the directory that replaces /secrets.
func (h *hosts) writeSecrets() {
	h.secrets = h.t.TempDir()
	h.createMySQL("hidden", "secret", "inventory")
	err := os.WriteFile(filepath.Join(h.secrets, "mysql.properties"), []byte("user=hidden\npassword=secret\n"), 0o600)
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *hosts) replace(config map[string]any) {
	text := func(key string) string { value, _ := config[key].(string); return value }
	for key := range config {
		switch {
		case strings.HasSuffix(key, "bootstrap.servers"):
			config[key] = h.brokers
		case strings.HasSuffix(key, "schema.registry.url"): // no record is converted
			config[key] = fmt.Sprint("http://127.0.0.1:", h.search.Port)
		case strings.HasPrefix(text(key), "${file:/secrets/"):
			config[key] = strings.Replace(text(key), "/secrets", h.secrets, 1)
		case mongoHosts.MatchString(text(key)):
			config[key] = mongoHosts.ReplaceAllString(text(key), "${1}"+h.mongo)
		}
	}
	if strings.Contains(text("connector.class"), ".mongodb.") {
		return
	}
	if class := text("connector.class"); strings.Contains(class, ".mysql.") || strings.Contains(class, ".mariadb.") {
		config["database.hostname"], config["database.port"] = "127.0.0.1", strconv.Itoa(h.mysql.Port)
		if !strings.HasPrefix(text("database.user"), "${") {
			h.createMySQL(text("database.user"), text("database.password"), "inventory")
		}
		return
	}
	if text("database.hostname") != "" {
		config["database.hostname"], config["database.port"] = "127.0.0.1", strconv.Itoa(h.postgres.Port)
		h.createPostgres(text("database.user"), text("database.dbname"))
		return
	}
	plain, isJDBC := strings.CutPrefix(text("connection.url"), "jdbc:")
	u, err := url.Parse(plain)
	if err != nil {
		h.t.Fatal(err)
	}
	user, name, server := u.Query().Get("user")+text("connection.user")+text("connection.username"), strings.TrimPrefix(u.Path, "/"), h.search
	switch u.Scheme {
	case "postgresql":
		server = h.postgres
		h.createPostgres(user, name)
	case "mysql":
		server = h.mysql
		h.createMySQL(user, text("connection.password"), name)
	}
	u.Host = fmt.Sprint("127.0.0.1:", server.Port)
	if config["connection.url"] = u.String(); isJDBC {
		config["connection.url"] = "jdbc:" + u.String()
	}
}

func (h *hosts) createPostgres(user, name string) {
	conn, err := pgconn.Connect(h.t.Context(), fmt.Sprintf("host=127.0.0.1 port=%d user=postgres dbname=template1 sslmode=disable", h.postgres.Port))
	if err != nil {
		h.t.Fatal(err)
	}
	defer conn.Close(h.t.Context())
	for _, statement := range []string{
		`DO $$ BEGIN WHILE EXISTS (SELECT FROM pg_replication_slots WHERE active) LOOP PERFORM pg_sleep(0.01); END LOOP; PERFORM pg_drop_replication_slot(slot_name) FROM pg_replication_slots; END $$`,
		fmt.Sprintf(`DO $$ BEGIN CREATE ROLE %q LOGIN SUPERUSER; EXCEPTION WHEN duplicate_object THEN NULL; END $$`, user),
		fmt.Sprintf(`DROP DATABASE IF EXISTS %q WITH (FORCE)`, name), fmt.Sprintf(`CREATE DATABASE %q`, name),
	} {
		if _, err := conn.Exec(h.t.Context(), statement).ReadAll(); err != nil {
			h.t.Fatal(err)
		}
	}
}

func (h *hosts) createMySQL(user, password, name string) {
	db, err := sql.Open("mysql", fmt.Sprintf("test:secret@tcp(127.0.0.1:%d)/test?multiStatements=true", h.mysql.Port))
	if err != nil {
		h.t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.Exec(fmt.Sprintf("CREATE DATABASE IF NOT EXISTS %s; GRANT ALL ON *.* TO %s@localhost IDENTIFIED BY '%s'", name, user, password)); err != nil {
		h.t.Fatal(err)
	}
}
