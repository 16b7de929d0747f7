package console

import (
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/moldau/moldau/internal/testkit/node"
)

// `make console-pictures` retakes the README's screenshots, which show `moldau demo`.
var (
	pictures = flag.String("pictures", "", "directory for the README's screenshots")
	selling  = flag.Duration("selling", 50*time.Second, "how long the demo produces orders before the screenshots are taken")
)

func TestReadmePictures(t *testing.T) {
	if *pictures == "" {
		t.Skip("takes pictures: see make console-pictures")
	}
	b := open(t, node.StartDemo(t).Console)
	b.cluster = "demo"
	time.Sleep(*selling) // the console collects the history for its chart
	picture := func(name string, height int64) {
		t.Helper()
		b.do(chromedp.EmulateViewport(1280, height))
		image, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		if err == nil {
			err = os.WriteFile(filepath.Join(*pictures, name), image, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	b.do(chromedp.EmulateViewport(1280, 800))
	b.visit("overview")
	b.see("Healthy")
	b.until("the charts", `document.querySelectorAll('canvas').length > 6`)
	picture("overview.png", 800)
	b.do(chromedp.Navigate(b.at("profiles") + "?process=sql-1"))
	b.see("Click a frame")
	picture("flame-graph.png", 800)
	b.visit("flow")
	b.until("the graph is drawn", `document.querySelector('.vertex') !== null`)
	picture("flow.png", 542)
	b.visit("topics", "orders")
	b.fill("Filter", `value.cents > 1500 and value.delivery = "express"`)
	b.press("Search")
	b.see("100 found")
	b.until("open the second", `(document.querySelectorAll('.record tbody tr')[1].click(), true)`)
	b.see("Copy as JSON")
	picture("records.png", 800)
}
