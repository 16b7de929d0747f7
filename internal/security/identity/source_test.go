package identity

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const cloud Provider = "Test"

// scrape returns the monitor's series, and waits for the renewals that the scrape has started.
func scrape(t *testing.T, m *Monitor) string {
	registry := prometheus.NewRegistry()
	registry.MustRegister(m)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var series []string
	for _, f := range families {
		series = append(series, fmt.Sprint(strings.TrimPrefix(f.GetName(), "moldau_credential_"), "=", f.Metric[0].GetGauge().GetValue()))
	}
	synctest.Wait()
	return strings.Join(series, " ")
}

func TestSourceOutlastsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		ctx, monitor := WithMonitor(t.Context(), slog.New(slog.NewTextHandler(&log, nil)))
		ctx, release := WithOwner(ctx, "store")
		issued, down := 0, false
		s := NewSource(ctx, cloud, func(context.Context) (int, time.Time, error) {
			if down {
				return 0, time.Time{}, cloud.Outage("down")
			}
			issued++
			return issued, time.Now().Add(time.Hour), nil
		})
		expect := func(after time.Duration, want int, metrics string) {
			t.Helper()
			time.Sleep(after) // virtual time
			got, err := s.Get(ctx)
			synctest.Wait()
			if series := scrape(t, monitor); got != want || Temporary(err) != (want == 0) || series != metrics {
				t.Fatalf("got %d, %v and %q, want %d and %q", got, err, series, want, metrics)
			}
		}
		expect(0, 1, "failing=0")
		expect(29*time.Minute, 1, "failing=0")
		expect(time.Minute, 1, "failing=0") // starts the renewal
		expect(0, 2, "failing=0")
		down = true
		expect(55*time.Minute, 2, "failing=1 remaining_seconds=60")
		expect(time.Minute, 0, "failing=1 remaining_seconds=0")

		down = false
		time.Sleep(retryPause) // virtual time
		scrape(t, monitor)
		if got := scrape(t, monitor); got != "failing=0" {
			t.Errorf("an idle source still reports %q", got)
		}
		s.Expire()
		expect(0, 4, "failing=0")
		release()
		expect(0, 4, "")
		if strings.Count(log.String(), "\n") != 2 {
			t.Errorf("want one line for the failure and one for the recovery:\n%s", &log)
		}
	})
}

func TestCallersShareASlowFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fetches := 0
		s := NewSource(t.Context(), cloud, func(ctx context.Context) (int, time.Time, error) {
			fetches++
			time.Sleep(5 * time.Second) // virtual time
			return fetches, time.Time{}, ctx.Err()
		})
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.Get(short); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the first caller got %v", err)
		}
		if got, err := s.Get(t.Context()); got != 1 || err != nil {
			t.Errorf("the second caller got %d, %v", got, err)
		}
	})
}
