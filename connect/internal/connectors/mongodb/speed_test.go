package mongodb_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/internal/testkit/node"
)

var streamed = flag.Int("documents", 900, "the number of documents that TestServer/speed streams")

// speed streams the documents of testdata/peers/run.sh through the binary, and logs the rate. It needs
// no JVM.
func speed(d *database) {
	binary, file := node.Binary(d), filepath.Join(d.TempDir(), "orders.properties")
	broker := node.Start(d, node.Options{}).Kafka
	config := fmt.Sprintf("name=orders\nconnector.class=mongodb-source\nmongodb.connection.string=%s\ncollection.include.list=%s.orders\ntopic.prefix=db\n", d.uri, d.name)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		d.Fatal(err)
	}
	run := func(arguments ...string) (string, float64) {
		command := exec.CommandContext(d.Context(), binary, append(arguments, "-b", broker)...)
		out, err := command.CombinedOutput()
		if err != nil {
			d.Fatalf("%v\n%s", err, out)
		}
		return string(out), (command.ProcessState.UserTime() + command.ProcessState.SystemTime()).Seconds()
	}
	run("connect", "run", file, "--until-idle", "1s") // stores the position before the inserts
	insert, err := bson.ParseDoc(fmt.Sprintf(`{aggregate: 1, cursor: {}, pipeline: [{$documents: [{}]}, {$project: {n: {$range: [300000, %d]}}}, {$unwind: '$n'},
		{$project: {_id: '$n', customer: {$concat: ['customer ', {$toString: {$mod: ['$n', 1000]}}]}, at: '$$NOW', price: {$divide: ['$n', 100]}, tags: ['a', 'b'], note: '%s'}},
		{$merge: {into: 'orders', whenMatched: 'fail'}}]}`, 300000+*streamed, strings.Repeat("x", 60)))
	if err != nil {
		d.Fatal(err)
	}
	d.do(insert)
	out, seconds := run("connect", "run", file, "--until-idle", "2s")
	if !strings.Contains(out, fmt.Sprintf("orders: %d records", *streamed)) {
		d.Fatalf("the connector did not write %d records:\n%s", *streamed, out)
	}
	d.Logf("%.0f documents per CPU second", float64(*streamed)/seconds)
}
