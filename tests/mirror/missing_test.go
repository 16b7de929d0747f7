package mirror

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// remedies returns the commands in a message: the restore, and the creation of an empty topic.
func remedies(t *testing.T, message string) (restore, create []string) {
	t.Helper()
	m := regexp.MustCompile(`'moldau (backup restore [^']*)'.*'moldau (topic create [^']*)'`).FindStringSubmatch(message)
	if m == nil {
		t.Fatalf("the remedies are missing from %q", message)
	}
	return strings.Fields(m[1]), strings.Fields(m[2])
}

// deleteTopic returns when the broker has applied the deletion.
func (c *cluster) deleteTopic(topic string) {
	c.t.Helper()
	_, err := c.DeleteTopic(c.t.Context(), topic)
	must(c.t, err)
	wait.For(c.t, waitTimeout, func() error { return same(c.config(topic, "cleanup.policy"), "") })
}

func TestRegistryAwaitsItsDeletedTopic(t *testing.T) {
	t.Parallel()
	c := start(t, "moldau.store.url=file://"+t.TempDir(), "moldau.backup.enable=true")
	c.create("_schemas", 1, "cleanup.policy=compact") // as after an upgrade
	first := node.StartService(t, "registry", c.address)
	register(t, first.URL, "first", "int")
	stop(t, first)
	moldau(t, "backup", "now", "-b", c.address)
	c.deleteTopic("_schemas")

	address := ports.Address(t)
	background(t, "topic _schemas was deleted", "registry", "-b", c.address, "--listen", address)
	url := "http://" + address
	awaitUnready(t, url, "was deleted")
	must(t, errors.Join(same(c.config("_schemas", "cleanup.policy"), ""), same(status("GET", url+"/subjects", ""), http.StatusServiceUnavailable)))
	restore, _ := remedies(t, get(t, url+"/readyz"))
	moldau(t, append(restore, "-b", c.address)...)
	awaitStatus(t, http.StatusOK, "GET", url+"/schemas/ids/1", "")
}

// Each service has only the ACLs that the manual lists, and starts empty only on request.
func TestServicesAwaitTheirDeletedTopics(t *testing.T) {
	peer.Heavy(t)
	t.Parallel()
	c := startSecured(t)
	admin := []string{"-b", c.address, "--command-config", file(t, login("", "admin"))}
	for _, s := range []struct {
		topic         string
		acls          []string
		command, sets []string
	}{
		{"_moldau-balancer", []string{
			"alter,alter-configs --cluster", "describe,alter-configs --topic *", "describe --group *", "all --topic _moldau-balancer", "read --group _moldau-balancer",
		}, []string{"balancer"}, nil},
		{commandTopic, []string{"all --prefixed --topic _moldau-sql-s --group _moldau-sql-s --transactional-id _moldau-sql-s"},
			[]string{"sql", "server"}, []string{"ksql.service.id=s", "ksql.streams.state.dir=" + t.TempDir(), "moldau.sql.postgres.listener=none"}},
	} {
		user, address := s.command[0], ports.Address(t)
		c.addUser(user)
		for _, rule := range s.acls {
			command := "acl add --expose-service-state --allow " + user + " --operation " + rule
			moldau(t, append(strings.Fields(command), admin...)...)
		}
		sets := append(s.sets, strings.Split(strings.TrimSpace(login("", user)), "\r\n")...)
		stop(t, node.StartService(t, user, c.address, sets...))
		c.deleteTopic(s.topic)

		args := append(s.command, "-b", c.address, "--listen", address)
		for _, set := range sets {
			args = append(args, "--set", set)
		}
		_, create := remedies(t, background(t, "to continue without its state", args...))
		must(t, same(c.config(s.topic, "cleanup.policy"), ""))
		moldau(t, append(create, admin...)...)
		awaitStatus(t, http.StatusOK, "GET", "http://"+address+"/readyz", "")
	}
}

func TestStandaloneConnectorAwaitsItsDeletedTopic(t *testing.T) {
	t.Parallel()
	c := start(t)
	input, connector := filepath.Join(t.TempDir(), "in"), filepath.Join(t.TempDir(), "connector.json")
	c.create("lines", 1)
	must(t, errors.Join(os.WriteFile(input, []byte("a\n"), 0o600),
		os.WriteFile(connector, []byte(`{"name":"in","config":{"connector.class":"file-source","topic":"lines","file":"`+input+`"}}`), 0o600)))
	run := []string{"connect", "run", connector, "-b", c.address, "--set", "offset.storage.partitions=1"}
	moldau(t, append(run, "--until-idle", "1ms")...)
	c.deleteTopic("connect-offsets")
	_, create := remedies(t, background(t, "to continue without its state", run...))
	must(t, same(c.ends("lines"), []int64{1}))
	moldau(t, append(create, "-b", c.address)...)
	wait.For(t, waitTimeout, func() error { return same(c.ends("lines"), []int64{2}) })
}

// A user who may not create the topic cannot declare it either.
func TestRegistryStartsWithoutCreatePermission(t *testing.T) {
	t.Parallel()
	c := startSecured(t)
	c.create("_schemas", 1, "cleanup.policy=compact")
	c.addUser("registry", kadm.NewACLs().Topics("_schemas").Groups("schema-registry").Operations(kadm.OpRead, kadm.OpWrite))
	node.StartService(t, "registry", c.address, strings.Split(strings.TrimSpace(login("", "registry")), "\r\n")...)
}
