package sql_test

import (
	"database/sql"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	sqlconnect "github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// validationText returns the problems that validation reports for a configuration.
func validationText(t *testing.T, c *sdk.Connector, config map[string]string) string {
	t.Helper()
	values, wrong := sdk.NewConfig(c.Config, config)
	out := ""
	for _, p := range append(wrong, c.Check(t.Context(), values)...) {
		out += p.Key + ": " + p.Text + "\n"
	}
	return strings.TrimSpace(out)
}

// TestPrivileges checks that validation and the task report each missing privilege with a GRANT
// statement, and that running the statement fixes the problem.
func TestPrivileges(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		exec := func(text string) {
			t.Helper()
			if _, err := db.Exec(text); err != nil {
				t.Fatal(text, err)
			}
		}
		user := ""
		switch {
		case strings.Contains(db.keys["connection.url"], "postgres"):
			user = `"some one"`
			exec(`CREATE USER "some one" PASSWORD 'word'`)
			exec(`REVOKE CREATE ON SCHEMA public FROM PUBLIC`) // the default since PostgreSQL 15
		case strings.Contains(db.keys["connection.url"], "mariadb"):
			user = `'some one'@'%'`
			exec(`CREATE USER 'some one'@'%' IDENTIFIED BY 'word'`)
		default:
			t.Skip("SQLite has no users")
		}
		exec(`CREATE TABLE orders (id INTEGER PRIMARY KEY, name VARCHAR(20))`)
		exec(`INSERT INTO orders VALUES (1, 'a')`)
		source := db.with("connection.user", "some one", "connection.password", "word", "mode", "incrementing", "incrementing.column.name", "id", "topic.prefix", "x-", "table.whitelist", "orders", "poll.interval.ms", "1")
		sink := db.with("connection.user", "some one", "connection.password", "word", "insert.mode", "upsert", "pk.mode", "record_key", "delete.enabled", "true", "auto.create", "true", "topics", "orders,fresh")
		// granted extracts the GRANT statement from the message and runs it.
		granted := func(c *sdk.Connector, config map[string]string, want string) {
			t.Helper()
			text := validationText(t, c, config)
			_, statement, found := strings.Cut(text, ": GRANT ")
			if !found || !strings.HasPrefix(text, "connection.user: the user ") || !strings.Contains(statement, want) || !strings.HasSuffix(statement, " TO "+user) {
				t.Fatalf("got %q, want GRANT %s … TO %s", text, want, user)
			}
			exec("GRANT " + statement)
		}
		if strings.HasPrefix(user, "'") { // initially without any privilege on the database
			granted(sqlconnect.Source(), source, "SELECT ON `test`.*")
			exec("REVOKE SELECT ON test.* FROM " + user)
			exec("CREATE TABLE other (id INTEGER)")
			exec("GRANT SELECT ON other TO " + user)
		}
		granted(sqlconnect.Source(), source, "SELECT ON")
		if text := validationText(t, sqlconnect.Source(), source); text != "" {
			t.Errorf("with the privilege to read, got %s", text)
		}
		running := sdktest.New(t, sqlconnect.Source(), source).Open()
		running.Read(1)
		exec("REVOKE SELECT ON orders FROM " + user)
		_, err := running.Task.Poll(t.Context())
		for err == nil {
			_, err = running.Task.Poll(t.Context())
		}
		if !strings.Contains(err.Error(), "GRANT SELECT ON") {
			t.Errorf("the source ends with %v", err)
		}
		running.Close()

		granted(sqlconnect.Sink(), sink, "SELECT, INSERT, UPDATE, DELETE")
		granted(sqlconnect.Sink(), sink, "CREATE ON")
		if text := validationText(t, sqlconnect.Sink(), sink); text != "" {
			t.Errorf("with the privileges to write, got %s", text)
		}
		b := sdktest.New(t, sqlconnect.Sink(), sink)
		b.KillSink([]sdk.Record{keyed(sdktest.Records("fresh", sdk.Data{Value: map[string]any{"name": "b"}})[0], 2)}, 0, 1)
		exec("REVOKE INSERT ON orders FROM " + user)
		err = b.TryPut([]sdk.Record{keyed(sdktest.Records("orders", sdk.Data{Value: map[string]any{"name": "b"}})[0], 2)})
		if err == nil || !strings.Contains(err.Error(), "GRANT SELECT, INSERT, UPDATE, DELETE") || len(b.Rejected) > 0 {
			t.Errorf("the sink ends with %v, and gives up %v", err, b.Rejected)
		}

		source["connection.password"] = "wrong"
		if strings.HasPrefix(user, `"`) {
			source["connection.user"] = "nobody" // this server trusts every known user
		}
		if text := validationText(t, sqlconnect.Source(), source); text != "connection.password: the database rejected the user name or password" {
			t.Errorf("with a wrong password: %s", text)
		}
		source["connection.url"] = strings.Replace(source["connection.url"], "127.0.0.1", "db..shop", 1) // an invalid name, so no DNS query is sent
		if text := validationText(t, sqlconnect.Source(), source); text != "connection.url: cannot resolve the host db..shop" {
			t.Errorf("with an unknown host: %s", text)
		}
	})
}

// TestReadOnlyFile checks that a source can read a read-only SQLite file and that a sink reports
// it. Root can write any file, so under root the test reruns itself as another user.
func TestReadOnlyFile(t *testing.T) {
	const variable = "MOLDAU_TEST_READ_ONLY"
	file := os.Getenv(variable)
	if file == "" {
		dir, err := os.MkdirTemp("", "moldau-read-only")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = os.Chmod(dir, 0o700); _ = os.RemoveAll(dir) })
		file = filepath.Join(dir, "a.db")
		db, err := sql.Open("sqlite", file)
		if err == nil {
			_, err = db.Exec("CREATE TABLE a (id INTEGER); INSERT INTO a VALUES (1)")
		}
		program := filepath.Join(dir, "test")
		for _, step := range []func() error{
			db.Close, func() error { return os.Chmod(file, 0o444) }, func() error {
				self, err := os.ReadFile(os.Args[0])
				if err != nil {
					return err
				}
				return os.WriteFile(program, self, 0o555)
			}, func() error { return os.Chmod(dir, 0o555) },
		} {
			if err == nil {
				err = step()
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		if os.Getuid() == 0 {
			const nobody = 65534
			c := exec.Command(program, "-test.run=^TestReadOnlyFile$")
			c.Dir, c.Env = "/", append(os.Environ(), variable+"="+file)
			c.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
			if out, err := c.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
			return
		}
	}
	config := map[string]string{"connection.url": "jdbc:sqlite:" + file, "mode": "bulk", "topic.prefix": "x-"}
	if text := validationText(t, sqlconnect.Source(), config); text != "" {
		t.Error(text)
	}
	s := sdktest.New(t, sqlconnect.Source(), config).Open()
	defer s.Close()
	s.Read(1)
	delete(config, "mode")
	delete(config, "topic.prefix")
	want := "connection.url: the file " + file + " is read-only for the worker: chmod or chown the file and its directory"
	if text := validationText(t, sqlconnect.Sink(), config); text != want {
		t.Errorf("the sink reported %q", text)
	}
}
