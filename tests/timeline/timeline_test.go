package timeline

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/moldau/moldau/internal/testkit/peer"
)

var (
	pageFlag    = flag.String("page", "", "open this timeline.html instead of shrinking a planted bug")
	pictureFlag = flag.String("picture", "", "save a screenshot for the manual in this file")
)

// timeout is generous, so that a busy host does not fail the test.
const timeout = 5 * time.Minute

// trap is text that runs a script if a page parses it as HTML.
const trap = `<img src=x onerror="document.title='trapped'">`

// sim runs the simulator's command, and returns its output.
func sim(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"run", "./sim/host"}, args...)...)
	cmd.Dir = "../.."
	out, err := cmd.CombinedOutput()
	if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) { // a violation is a failure of the command
		t.Fatal(err)
	}
	return string(out)
}

// shrunkPage shrinks a planted bug, replays the saved scenario and returns the path of the timeline.
func shrunkPage(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	out := sim(t, "plants", "-only", "history-jepsen-kafka", "-duration", "30s", "-jobs", "1", "-shrink", "-limit", "10m", "-out", dir)
	page := regexp.MustCompile(`timeline: (.*)`).FindStringSubmatch(out)
	if page == nil || !regexp.MustCompile(`1 failures shrunk: faults [1-5] median`).MatchString(out) {
		t.Fatal(out)
	}
	report, err := os.ReadFile(filepath.Join(filepath.Dir(page[1]), "failure.txt"))
	if err != nil {
		t.Fatal(err)
	}
	trace := regexp.MustCompile(`trace=\w+ verdict=violation`).Find(report)
	if again := sim(t, "run", "-file", filepath.Join(filepath.Dir(page[1]), "scenario.json"), "-out", dir); trace == nil || !strings.Contains(again, string(trace)) {
		t.Fatalf("the replay does not have %q:\n%s", trace, again)
	}
	return page[1]
}

// tab is a browser tab. The page handles each event synchronously, so no step has to wait.
type tab struct {
	t   *testing.T
	ctx context.Context
}

func open(t *testing.T) tab {
	t.Helper()
	options := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(peer.Program(t, "chromium")), chromedp.Headless, chromedp.NoFirstRun, chromedp.DisableGPU, chromedp.StartTimeout(timeout),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-background-networking", true), chromedp.Flag("disable-sync", true),
		chromedp.Flag("disable-lcd-text", true), // text has few colors in a screenshot
	}
	if os.Geteuid() == 0 { // Chromium does not start as root otherwise
		options = append(options, chromedp.NoSandbox)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*timeout)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	return tab{t, ctx}
}

func (b tab) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, actions...); err != nil {
		b.t.Fatal(err)
	}
}

// load shows a page from a file.
func (b tab) load(page []byte) {
	b.t.Helper()
	path := filepath.Join(b.t.TempDir(), "timeline.html")
	if err := os.WriteFile(path, page, 0o644); err != nil {
		b.t.Fatal(err)
	}
	b.do(chromedp.EmulateViewport(1280, 880), chromedp.Navigate("file://"+path))
}

// check fails the test unless a JavaScript expression is true.
func (b tab) check(expression string) {
	b.t.Helper()
	if ok, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool]("!!("+expression+")")); err != nil || !ok {
		shown, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("document.body.innerText"))
		b.t.Fatalf("%s: %v; the page shows:\n%.3000s", expression, err, shown)
	}
}

// drag presses the pointer in the middle of the first match of a selector, and releases it some
// pixels to the right or left. The events go to the topmost element at that point.
func (b tab) drag(selector string, pixels int) {
	b.t.Helper()
	b.check(fmt.Sprintf(`(() => {
		const wanted = document.querySelector(%q);
		wanted.scrollIntoView({block: 'center'});
		const box = wanted.getBoundingClientRect(), clientX = box.x + box.width / 2, clientY = box.y + box.height / 2;
		const target = document.elementFromPoint(clientX, clientY);
		for (const [type, dx] of [['pointerdown', 0], ['pointerup', %d], ['click', 0]]) {
			target.dispatchEvent(new PointerEvent(type, {bubbles: true, clientX: clientX + dx, clientY}));
		}
		return true;
	})()`, selector, pixels))
}

// click clicks an element and checks that the details then contain a text.
func (b tab) click(selector, details string) {
	b.t.Helper()
	b.drag(selector, 0)
	b.check(fmt.Sprintf(`document.querySelector('#details').textContent.includes(%q)`, details))
}

func TestTimelineOfAShrunkFailure(t *testing.T) {
	peer.Heavy(t)
	path := *pageFlag
	if path == "" {
		path = shrunkPage(t)
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	// Show the replay command as it is with the default output directory.
	page = regexp.MustCompile(`FILE=\S*/plants/`).ReplaceAll(page, []byte("FILE=out/sim/plants/"))
	b := open(t)
	b.load(page)
	b.check(`document.querySelector('#details').textContent.includes('Violation of log-order') && document.querySelector('svg .flag')`)
	b.check(`document.querySelector('svg .watermark') && document.querySelector('svg .acked') && !document.querySelector('svg .arrow')`)
	if *pictureFlag != "" {
		image, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		if err := errors.Join(err, savePicture(*pictureFlag, image)); err != nil {
			t.Fatal(err)
		}
	}
	b.click("svg .fault", "Fault ")
	b.click("svg .fault", "is killed")
	b.click("svg .down", "is down")
	b.click(`[data-partition="t0/0"]`, "Leader of t0/0")
	b.click("[data-client]", "Operation ")
	b.click("svg .flag", "Violation of")
	b.click("svg .involved", "Operation ")
	b.click("#story [data-kind=fault]", "Step ")
	b.click("svg .step[data-kind=operation]", "Step ")
	b.click("#violation", "Violation of")

	const axis = `[...document.querySelectorAll('svg text.small')].map((e) => e.textContent).join()`
	b.drag("#whole", 0)
	b.check(`window.wholeAxis = ` + axis)
	b.drag("[data-client]", -100)
	b.check(`window.wholeAxis !== ` + axis)
	b.click("#story [data-kind=operation]", "Step ")
	b.drag("#in", 0)
	b.drag("#messages", 0)
	b.check(`document.querySelector('svg .arrow')`)
	b.drag("#whole", 0)
	b.check(`window.wholeAxis === ` + axis + ` && performance.getEntriesByType('resource').length === 0`)

	// Every text of the run starts with markup, which the page must show as text.
	escaped, err := json.Marshal(trap)
	if err != nil {
		t.Fatal(err)
	}
	b.load(bytes.ReplaceAll(page, []byte(`"text":"`), append([]byte(`"text":`), escaped[:len(escaped)-1]...)))
	b.click("svg .fault", trap)
	b.click("#story [data-kind=violation]", trap)
	b.check(`!document.querySelector('img') && document.title !== 'trapped'`)
}
