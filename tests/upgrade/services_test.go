package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
)

// servicesKind is a node with the state of the Schema Registry, Connect and a Streams application. From version 0.3.0
// on, it also has encrypted logs with their master key, an object store, and a SQL server.
var servicesKind = kind{
	prepare: writePlaintext,
	start: func(t *testing.T, at place) *system {
		if at.release == v02 {
			return start(t, at.binary, at.dir)
		}
		return startAll(t, at.binary, at.dir)
	},
	parts: []part{
		{since: v02, check: (*system).checkLogs},
		{since: v02, check: (*system).checkSchemas},
		{since: v02, check: (*system).checkFileSource},
		{since: v02, check: (*system).checkCounter},
		{since: v03, write: (*system).writeStorage, advance: (*system).advanceStorage},
		{since: v03, write: (*system).writeAggregates, advance: (*system).advanceAggregates},
		{since: v04, write: (*system).writeSettings, check: (*system).expectSettings},
		{since: v04, write: (*system).writeGroups, advance: (*system).advanceGroups},
		{since: v04, write: (*system).writeWindows, advance: (*system).advanceWindows},
		{since: v04, write: (*system).writeConnectors, advance: (*system).advanceConnectors},
		{since: v05, write: (*system).writeSchemaContext, check: (*system).checkSchemaContext},
		// The backup is last, so that it has all other parts.
		{since: v03, write: (*system).writeBackup, advance: (*system).advanceBackup},
	},
}

// writePlaintext writes the parts of version 0.2.0 before the node has a master key. Their logs stay plaintext.
func writePlaintext(t *testing.T, at place) {
	counter := node.Build(t, node.ReleasedSource(t, at.release.commit), counterSource)
	s := start(t, at.binary, at.dir)
	s.run("", "topic create payments orders lines clicks totals hourly")
	s.writeLogs()
	s.writeSchemas()
	s.writeFileSource()
	s.writeCounter(counter)
	s.stop()
	writeMasterKey(t, at.dir)
}

// startAll is like start, with encryption, an object store, backups and a SQL server.
func startAll(t *testing.T, binary, dir string) *system {
	s := start(t, binary, dir, storage(dir)...)
	s.startSQL("ksql.schema.registry.url="+s.registry.URL, "ksql.connect.url="+s.connect.URL)
	return s
}

func (s *system) startSQL(properties ...string) {
	address := ports.Address(s.t)
	_, port, _ := strings.Cut(address, ":")
	for _, old := range s.glob("sql/*") { // the name of the state directory ends with the server's port
		must(s.t, os.Rename(old, strings.TrimRight(old, "0123456789")+port))
	}
	for _, store := range s.glob(diskStore) { // a server that discards the store also deletes this file
		must(s.t, os.WriteFile(filepath.Join(store, "marker"), nil, 0o644))
	}
	properties = append(properties, "listeners=http://"+address, "compression.type=zstd",
		"ksql.streams.state.dir="+filepath.Join(s.dir, "sql"))
	// The samples have event times in the year 2200, so they need the upgrade step for such times.
	properties = append(properties, "moldau.sql.future.max.ms=6000000000000")
	s.sql = node.StartService(s.t, "sql", s.node.Kafka, properties...)
}

func (s *system) query(statements string) string {
	s.t.Helper()
	return s.run(statements, "sql --format json --sql "+s.sql.URL)
}

// TestServicesRollBack alternates between this version and the release. Each must continue from what the other has
// stored. Extend it with each feature that stores something below the newest level.
func TestServicesRollBack(t *testing.T) {
	released := latest.binary(t)
	current := currentBinary(t)
	services := sample{latest, &servicesKind, stopped}
	dir := services.unpack(t)
	lines := []string{"=one", "=two"}
	for i, binary := range []string{current, released, current} {
		s := startAll(t, binary, dir)
		services.advance(s, i+1)
		s.expect("cluster status", fmt.Sprint(", level ", latest.level))
		name := fmt.Sprint("round", i)
		s.run("", "connector resume lines")
		s.appendLine(name)
		lines = append(lines, "="+name)
		got := s.readUntil("lines", prefix("="+name))
		if !slices.Equal(got, lines) {
			t.Errorf("the source wrote %q, want %q", got, lines)
		}
		if i == 0 { // the release must also run a query and use a schema that this version has created
			s.query(`SET 'auto.offset.reset' = 'earliest';
				CREATE TABLE counts AS SELECT item, COUNT(*) AS n FROM sales GROUP BY item;
				CREATE TABLE copied WITH (KAFKA_TOPIC = 'copied', VALUE_FORMAT = 'DELIMITED') AS SELECT * FROM counts;`)
		}
		s.readUntil("copied", prefix(fmt.Sprint("tea=", i+2)))
		s.stop()
	}
	restore(t, released, dir).expect("consume archive -e", "classified-0 classified-1 classified-2 classified-3")
}
