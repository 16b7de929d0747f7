package recovery

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/s3peer"
)

// procedures has the test of each section of the page.
var procedures = map[string]func(*scenario){
	"Deleted topic":                deletedTopic,
	"Spoiled topic":                spoiledTopic,
	"Deleted topic with a standby": deletedTopicWithStandby,
	"No good copy":                 noGoodCopy,
	"Full disk":                    fullDisk,
	"Lost manifest":                lostManifest,
	"Lost store":                   lostStore,
	"Lost majority":                lostMajority,
	"All disks lost":               allDisksLost,
	"Damaged backup":               damagedBackup,
	"Lost site":                    lostSite,
	"Drill":                        drill,
}

// codeBlock omits the blocks for a generated cluster, which tests/quickstart runs.
var codeBlock = regexp.MustCompile("(?ms)^ *```bash\n(.*?)^ *```$")

// readPage returns the page's introduction, and the commands of each section.
func readPage(t *testing.T) (introduction string, commands map[string][]string) {
	page, err := os.ReadFile("../../docs/how-to/disaster-runbook.md")
	must(t, err)
	sections := strings.Split(string(page), "\n## ")
	commands = map[string][]string{}
	for _, section := range sections[1:] {
		title, _, _ := strings.Cut(section, "\n")
		commands[title] = nil
		for _, block := range codeBlock.FindAllStringSubmatch(section, -1) {
			commands[title] = append(commands[title], strings.Split(strings.TrimSpace(block[1]), "\n")...)
		}
	}
	return sections[0], commands
}

func TestEveryProcedureHasASymptomAndATest(t *testing.T) {
	introduction, commands := readPage(t)
	titles, tested := slices.Sorted(maps.Keys(commands)), slices.Sorted(maps.Keys(procedures))
	if !slices.Equal(titles, tested) {
		t.Errorf("the page has the procedures %q, but the test performs %q", titles, tested)
	}
	if codeBlock.MatchString(introduction) {
		t.Error("the page has commands outside of a procedure")
	}
	for _, title := range titles {
		if !strings.Contains(introduction, "["+title+"](#") {
			t.Errorf("no symptom leads to the procedure %q", title)
		}
	}
}

func TestRunbook(t *testing.T) {
	peer.Heavy(t)
	_, commands := readPage(t)
	for _, title := range slices.Sorted(maps.Keys(procedures)) {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			s := &scenario{T: t, bucket: s3peer.MinIO(t), commands: commands[title], dir: t.TempDir()}
			s.prepare()
			procedures[title](s)
			if len(s.commands) > 0 {
				t.Errorf("the test did not run these commands: %q", s.commands)
			}
		})
	}
}

// scenario is one performance of a procedure.
type scenario struct {
	*testing.T
	dir    string
	bucket s3peer.Bucket
	ledger ledger
	// commands has the page's commands that have not run yet.
	commands []string
	// examples has pairs of an example on the page and its replacement.
	examples []string
}

// next returns the page's next command, which must contain a text.
func (s *scenario) next(text string) string {
	s.Helper()
	if len(s.commands) == 0 || !strings.Contains(s.commands[0], text) {
		s.Fatalf("the test expects a command with %q, but the page continues with %q", text, s.commands)
	}
	line := strings.TrimSuffix(s.commands[0], " &")
	s.commands = s.commands[1:]
	s.Log(line)
	line = exampleStore.ReplaceAllString(line, "'"+s.bucket.URL("${1}")+"'")
	return strings.NewReplacer(s.examples...).Replace(line)
}

var exampleStore = regexp.MustCompile(`s3://my-bucket/(\S+)`)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *scenario) contains(text string, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			s.Fatalf("%q is missing from:\n%s", part, text)
		}
	}
}
