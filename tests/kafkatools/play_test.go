package kafkatools

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// A runner runs a tool. The first word is the tool's name.
type runner func(t *testing.T, s *step, words []string) kafkajvm.Result

// moldausTools returns a runner that starts the binary through the links that it installs.
func moldausTools(t *testing.T) runner {
	dir := t.TempDir()
	if r := kafkajvm.Capture(t, exec.Command(node.Binary(t), "tools", "install", dir), ""); r.Status != 0 {
		t.Fatalf("tools install: %+v", r)
	}
	return func(t *testing.T, s *step, words []string) kafkajvm.Result {
		cmd := exec.Command(filepath.Join(dir, words[0]), words[1:]...)
		cmd.Env = append(os.Environ(), "KAFKA_OPTS=")
		return kafkajvm.Capture(t, cmd, s.stdin)
	}
}

// kafkasTools returns a runner for the Java tools.
func kafkasTools(t *testing.T) runner {
	session := kafkajvm.NewSession(t)
	return func(t *testing.T, s *step, words []string) kafkajvm.Result {
		if strings.HasPrefix(words[0], "kafka-run-class") { // the scenarios use the old names of the classes
			words = append([]string{map[string]string{"kafka.tools.DumpLogSegments": "kafka-dump-log", "kafka.tools.GetOffsetShell": "kafka-get-offsets"}[words[1]]}, words[2:]...)
		}
		class, ok := mainClasses[strings.TrimSuffix(words[0], ".sh")]
		if !ok {
			t.Fatalf("%s: unknown tool %s", s.place, words[0])
		}
		if s.alone {
			return session.CallAlone(t, s.stdin, class, words[1:]...)
		}
		return session.Call(t, s.stdin, class, words[1:]...)
	}
}

// pass is one run of a scenario.
type pass struct {
	t         *testing.T
	cluster   *cluster
	variables map[string]string
	members   []member
}

// changesSecurity matches the calls that change ACLs or delegation tokens.
var changesSecurity = regexp.MustCompile(`^kafka-(acls|delegation-tokens).* --(add|remove|create|renew|expire)\b`)

// play runs a scenario and returns the masked result of each call.
func play(t *testing.T, sc *scenario, c *cluster, run runner) map[*step]kafkajvm.Result {
	p := &pass{t: t, cluster: c, variables: maps.Clone(c.variables)}
	p.variables["DIR"], p.variables["KAFKA"] = t.TempDir(), "../../broker/dump/testdata/kafka"
	defer func() {
		p.leave()
		c.wipe(t)
	}()
	results := map[*step]kafkajvm.Result{}
	for _, s := range sc.steps {
		if s.isCall() {
			r := p.call(s, run)
			masks := slices.Concat(sc.masks, s.masks)
			results[s] = kafkajvm.Result{Stdout: p.mask(r.Stdout, masks), Stderr: p.mask(r.Stderr, masks), Status: r.Status}
		} else if err := p.act(s); err != nil {
			t.Fatalf("%s: %v", s.place, err)
		}
		c.settle(t)
		if c.isKafka && s.isCall() && changesSecurity.MatchString(s.rest) {
			c.awaitNextMetadata(t)
		}
	}
	return results
}

func (p *pass) call(s *step, run runner) (r kafkajvm.Result) {
	wait.For(p.t, timeout, func() error {
		for _, m := range p.members {
			m.keepAlive()
		}
		if r = run(p.t, s, words(expand(s.rest, p.variables))); !strings.Contains(r.Stdout, s.await) {
			return fmt.Errorf("%s: the output does not contain %q: %+v", s.place, s.await, r)
		}
		return nil
	})
	if s.save != nil {
		m := s.save.FindStringSubmatch(r.Stdout)
		if len(m) < 2 {
			p.t.Fatalf("%s: nothing to save in %+v", s.place, r)
		}
		p.variables[s.saveAs] = m[1]
	}
	return r
}

// act performs a step that is not a call.
func (p *pass) act(s *step) error {
	args := strings.Fields(s.rest)
	number := func(i int) int { n, _ := strconv.Atoi(slices.Concat(args, []string{""})[i]); return n }
	switch s.verb {
	case "file":
		name, literal, _ := strings.Cut(s.rest, " ")
		text, err := strconv.Unquote(literal)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(p.variables["DIR"], name), []byte(expand(text, p.variables)), 0o600)
	case "produce":
		return p.produce(args[0], int32(number(1)), number(2), number(3))
	case "member":
		return p.join(args[0], args[1], args[2])
	case "transaction":
		return p.beginTransaction(args[0], args[1])
	case "leave":
		p.leave()
		return nil
	case "stop":
		return p.cluster.nodes.Stop(int32(number(0)))
	case "start":
		return p.cluster.nodes.Restart(int32(number(0)))
	}
	return fmt.Errorf("unknown step %q", s.verb)
}

// variableText matches what differs between two passes in any scenario: topic IDs, the member IDs of
// classic groups, and the current time.
var variableText = regexp.MustCompile(`TopicId: ([\w-]{22})|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|\b1[789]\d{11}\b`)

// mask replaces the values of variables with their names, and hides the text that the masks match.
func (p *pass) mask(text string, masks []*regexp.Regexp) string {
	names := slices.Sorted(maps.Keys(p.variables))
	slices.SortStableFunc(names, func(a, b string) int { return len(p.variables[b]) - len(p.variables[a]) })
	for _, name := range names {
		text = strings.ReplaceAll(text, p.variables[name], "$"+name)
	}
	for _, mask := range append(masks, variableText) {
		for _, m := range slices.Backward(mask.FindAllStringSubmatchIndex(text, -1)) {
			if len(m) > 2 && m[2] >= 0 {
				m = m[2:]
			}
			text = text[:m[0]] + "…" + text[m[1]:]
		}
	}
	return text
}
