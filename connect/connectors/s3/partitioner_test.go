package s3

import (
	"testing"
	"time"
)

func TestPathPatternKeepsObjectNames(t *testing.T) {
	p, err := pathPattern("YYYY/u/M/d/D/'Hour w'=H/S")
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Format(time.Date(2024, 1, 2, 3, 0, 0, 0, time.UTC)); got != "2024/2024/1/2/002/Hour w=03/000" {
		t.Errorf("got %s", got)
	}
	if _, err := pathPattern("YYYY/ww"); err == nil {
		t.Error("a week is accepted")
	}
}
