package upgrade

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

const (
	// Connectors store the paths of these files, so they are relative to the sample.
	stockFile     = "stock.txt"
	stockDatabase = "stock.db"
	// fingerprintBytes is the beginning by which the file sink recognizes its file.
	fingerprintBytes = 256
)

const (
	asString = `"value.converter":"org.apache.kafka.connect.storage.StringConverter"`
	asJSON   = `"value.converter":"org.apache.kafka.connect.json.JsonConverter",` +
		`"value.converter.schemas.enable":"false"`
)

func (s *system) createConnector(name, properties string) {
	must(s.t, os.WriteFile(name+".json", fmt.Appendf(nil, `{"name":%q,"config":{%s}}`, name, properties), 0o644))
	s.run("", "connector create "+name+".json")
}

// writeFileSource fills Connect's configuration, status and offset topics.
func (s *system) writeFileSource() {
	must(s.t, os.WriteFile("lines.txt", []byte("one\ntwo\n"), 0o644))
	s.createConnector("lines", `"connector.class":"file-source","file":"lines.txt","topic":"lines",`+asString)
	s.readUntil("lines", prefix("=two"))
	s.run("", "connector pause lines")
}

// checkFileSource checks that the source resumes after its last line.
func (s *system) checkFileSource() {
	s.expect("connector status lines", "PAUSED")
	s.appendLine("three")
	s.run("", "connector resume lines")
	got := s.readUntil("lines", prefix("=three"))
	want := []string{"=one", "=two", "=three"}
	if !slices.Equal(got, want) {
		s.t.Errorf("the source wrote %q, want %q", got, want)
	}
}

// appendLine adds a line to the file that the source connector reads.
func (s *system) appendLine(line string) {
	file, err := os.OpenFile("lines.txt", os.O_APPEND|os.O_WRONLY, 0)
	must(s.t, err)
	_, err = file.WriteString(line + "\n")
	must(s.t, err)
	must(s.t, file.Close())
}

// writeConnectors stores the receipts of two sinks, and the horizon of a source.
func (s *system) writeConnectors() {
	database := `"connection.url":"jdbc:sqlite:` + stockDatabase + `"`
	s.createConnector("to-file", `"connector.class":"file-sink","topics":"jobs","file":"`+stockFile+`",`+asString)
	s.createConnector("to-db", `"connector.class":"sql-sink","topics":"stock","auto.create":"true",
		"insert.mode":"upsert","pk.mode":"record_value","pk.fields":"id",`+database)
	s.createConnector("from-db", `"connector.class":"sql-source","table.whitelist":"stock","topic.prefix":"db.",
		"mode":"incrementing","incrementing.column.name":"id","poll.interval.ms":"100",
		"table.poll.interval.ms":"1000",`+asJSON+","+database)
	s.advanceConnectors(0)
}

// advanceConnectors sends a record through the sinks and the source, and waits until their offsets are stored.
func (s *system) advanceConnectors(round int) {
	var rows []string
	var jobs strings.Builder
	for i := range round + 1 {
		rows = append(rows, fmt.Sprintf(`={"id":%d,"item":"tea"}`, i+1))
		fmt.Fprintln(&jobs, job(i))
	}
	s.run(rows[round][1:], "produce stock --schema")
	got := s.readUntil("db.stock", prefix(rows[round]))
	if !slices.Equal(got, rows) {
		s.t.Errorf("the source wrote %q, want %q", got, rows)
	}
	s.await("group describe connect-to-db", fmt.Sprintf("stock 0 %d %[1]d 0", round+1))
	s.await("group describe connect-to-file", fmt.Sprintf("jobs 0 %d %[1]d 0", round+1))
	s.await("connector offsets from-db --format json", fmt.Sprint(`"incrementing": `, round+1))
	file, err := os.ReadFile(stockFile)
	must(s.t, err)
	if string(file) != jobs.String() {
		s.t.Errorf("the sink wrote %q, want %q", file, jobs.String())
	}
}

// TestReleasedReceiptsRevealRestores changes the connectors' files as a restore could. Only the receipt and the horizon
// that the release has stored can show that.
func TestReleasedReceiptsRevealRestores(t *testing.T) {
	skipShort(t)
	eachRelease(t, func(t *testing.T, r release) {
		dir := unpack(t, r)
		must(t, os.Truncate(filepath.Join(dir, stockFile), fingerprintBytes))
		database := filepath.Join(dir, stockDatabase)
		pages, err := os.ReadFile(database)
		must(t, err)
		must(t, os.WriteFile(database, bytes.ReplaceAll(pages, []byte("tea"), []byte("rye")), 0o644))

		s := start(t, currentBinary(t), dir, storage(dir)...)
		s.await("connector status to-file", "may lack records of jobs-0 before offset 1")
		s.await("connector status from-db", "the rows that were read last are missing or have changed")
	})
}

// TestHTTPSourceContinues covers the cursor and the witness of a polling source. Only the witness that the release has
// stored can reveal that the server has lost a record.
func TestHTTPSourceContinues(t *testing.T) {
	eachUpgrade(t, func(t *testing.T, u upgrade) {
		var lastID atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			after, _ := strconv.ParseInt(r.FormValue("after"), 10, 64) // the first request has no cursor
			items := []map[string]int64{}
			for id := after + 1; id <= lastID.Load(); id++ {
				items = append(items, map[string]int64{"id": id})
			}
			_ = json.NewEncoder(w).Encode(items) // the worker may have been killed
		}))
		t.Cleanup(server.Close)
		s := start(t, u.released, t.TempDir())
		s.run("", "topic create events")
		s.createConnector("poll", `"connector.class":"http-source","kafka.topic":"events",
			"http.request.url":"`+server.URL+`","http.request.params":"after=${offset.id}",
			"http.response.record.offset.pointer":"id=/id","http.timer.interval.millis":"100",`+asString)
		addRecord := func() {
			s.await("connector offsets poll --format json", fmt.Sprintf(`"id": "%d"`, lastID.Add(1)))
		}
		for range 3 { // the source trusts a witness only after the server has repeated an earlier one
			addRecord()
		}
		u.end(s)
		untouched := t.TempDir()
		must(t, os.CopyFS(untouched, os.DirFS(s.dir)))

		s = start(t, u.current, s.dir)
		addRecord()
		s.expectExactly("consume events -e", `{"id":1} {"id":2} {"id":3} {"id":4}`)
		s.stop()

		lastID.Store(2)
		start(t, u.current, untouched).await("connector status poll", "the last record is missing or has changed")
	})
}
