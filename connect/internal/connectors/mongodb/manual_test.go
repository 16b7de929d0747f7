package mongodb_test

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/moldau/moldau/internal/testkit/node"
)

// manual runs the configurations of the how-to page in the binary, on a generated collection.
func manual(d *database) {
	page, err := os.ReadFile("../../../../docs/how-to/connect-mongodb.md")
	if err != nil {
		d.Fatal(err)
	}
	binary, dir := node.Binary(d), d.TempDir()
	broker := node.Start(d, node.Options{}).Kafka
	var files []string
	for _, block := range regexp.MustCompile("(?s)```properties\n(name=(\\S+).*?)```").FindAllStringSubmatch(string(page), -1) {
		files = append(files, filepath.Join(dir, block[2]+".properties"))
		if err := os.WriteFile(files[len(files)-1], []byte(strings.ReplaceAll(block[1], "shop", d.name)), 0o600); err != nil {
			d.Fatal(err)
		}
	}
	if len(files) != 3 {
		d.Fatalf("the page has %d configurations, want 3", len(files))
	}
	g := &generator{Rand: rand.New(rand.NewPCG(1, 1)), database: d, collection: "orders"}
	g.fill(500)
	for range 2 {
		for _, file := range files {
			run := exec.CommandContext(d.Context(), binary, "connect", "run", file, "-b", broker, "--until-idle", "1s")
			run.Env = append(os.Environ(), "MONGODB_URI="+d.uri)
			if out, err := run.CombinedOutput(); err != nil {
				d.Fatalf("%s: %v\n%s", file, err, out)
			}
		}
		d.compare("orders", d.in("archive").all("orders"), false)
		for range 30 {
			g.write(10)
		}
	}
}
