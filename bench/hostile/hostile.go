package hostile

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/moldau/moldau/bench/bare"
	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/bench/stats"
	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// Config configures the measurement.
type Config struct {
	Node *peer.Server
	// At is the address of the listener to attack.
	At string
	// Crowd is the path of the crowd binary.
	Crowd string
	// Disk is a directory for the raw syncs, on a disk that the node does not use.
	Disk   string
	Rounds int
	// Records is the number of records sent sequentially in each phase.
	Records int
	// OthersMax is the maximum background CPU share of a valid round.
	OthersMax float64
	Emit      func(Round) error
}

// Round is the result of three phases: quiet, under attack, and under attack with stalling clients.
// It is one line of the JSON file.
type Round struct {
	Part        string  `json:"part"` // "hostile"
	Round       int     `json:"round"`
	Records     int     `json:"records"` // per phase
	QuietP50Ms  float64 `json:"quiet_p50_ms"`
	QuietP99Ms  float64 `json:"quiet_p99_ms"`
	AttackP50Ms float64 `json:"attack_p50_ms"`
	AttackP99Ms float64 `json:"attack_p99_ms"`
	StallP50Ms  float64 `json:"stall_p50_ms"`
	StallP99Ms  float64 `json:"stall_p99_ms"`
	// The Bare fields are raw disk latencies in the quiet phase and the first attack. The benchmark
	// measures them after the records by writing and syncing one page.
	BareQuietP99Ms  float64 `json:"bare_quiet_p99_ms"`
	BareAttackP99Ms float64 `json:"bare_attack_p99_ms"`
	// Ratio is the p99 under attack divided by the quiet p99. StallRatio is the same for the attack
	// with stalling clients.
	Ratio      float64 `json:"p99_ratio"`
	StallRatio float64 `json:"stall_p99_ratio"`
	// OthersShare is the background CPU share (0 to 1) over all phases, excluding the attackers.
	OthersShare float64 `json:"others_share"`
	TooBusy     bool    `json:"too_busy"`
	CrowdCPUS   float64 `json:"crowd_cpu_s"`
	// The attackers' throughput, in connections and megabytes per second.
	AttackConns  float64 `json:"attack_conns_per_s"`
	AttackMBPerS float64 `json:"attack_mb_per_s"`
	StallConns   float64 `json:"stall_conns_per_s"`
	StallMBPerS  float64 `json:"stall_mb_per_s"`
	PeakRSSBytes int64   `json:"peak_rss_bytes"` // since the node started
}

const (
	goodTopic = "good"
	// wideTopic is the topic that the attackers query.
	wideTopic      = "wide"
	widePartitions = 200
	// begunLine is the line that the crowd binary prints when the attack has started.
	begunLine = "begun\n"
	// faulty and stalling are attack mixes. faulty sends partial frames and garbage. stalling
	// replaces some of those clients with clients that send frames byte by byte or never read their
	// responses.
	faulty, stalling = "faulty", "stalling"
	// unfinished is the mix of clients that start a TLS handshake and never finish it.
	unfinished = "unfinished"
	// recordsPerSync is the number of records sent per raw sync.
	recordsPerSync = 10
	// pageBytes is the number of bytes written per raw sync.
	pageBytes = 4 << 10
	// settleEvery is how long the node must be nearly idle before a phase. settleMax limits that
	// wait.
	settleEvery = 300 * time.Millisecond
	settleMax   = 30 * time.Second
)

// Build builds the crowd binary and returns its path.
func Build(root string) (string, error) {
	path := filepath.Join(root, "bin", "crowd-bench")
	cmd := exec.Command("go", "build", "-trimpath", "-o", path, "./hostile/crowd")
	cmd.Dir = filepath.Join(root, "tests")
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the crowd: %w\n%s", err, out)
	}
	return path, nil
}

// Run measures all rounds.
func Run(ctx context.Context, cfg Config) (rounds []Round, err error) {
	w, err := peer.Dial(cfg.Node.Addr)
	if err != nil {
		return nil, err
	}
	defer w.Close()
	if err := errors.Join(w.CreateTopic(goodTopic, 1, 1), w.CreateTopic(wideTopic, widePartitions, 1)); err != nil {
		return nil, err
	}
	defer raisePriority()()
	for i := range cfg.Rounds {
		if ctx.Err() != nil {
			return rounds, ctx.Err()
		}
		r, err := cfg.round(ctx, w)
		if err != nil {
			return rounds, err
		}
		r.Part, r.Round = "hostile", i
		rounds = append(rounds, r)
		if err := cfg.Emit(r); err != nil {
			return rounds, err
		}
	}
	return rounds, nil
}

// round runs all phases.
func (c *Config) round(ctx context.Context, w *peer.Wire) (r Round, err error) {
	r.Records = c.Records
	if err := c.settle(); err != nil {
		return r, err
	}
	before, err := c.usage()
	if err != nil {
		return r, err
	}
	quiet, err := c.phase(ctx, w)
	if err != nil {
		return r, fmt.Errorf("without an attack: %w", err)
	}
	attack, did, err := c.attacked(ctx, w, faulty)
	if err != nil {
		return r, fmt.Errorf("under attack: %w", err)
	}
	if err := c.settle(); err != nil {
		return r, err
	}
	stall, did2, err := c.attacked(ctx, w, stalling)
	if err != nil {
		return r, fmt.Errorf("under attack by clients that stall: %w", err)
	}
	crowd := did.cpu + did2.cpu
	after, err := c.usage()
	if err != nil {
		return r, err
	}
	m, err := proc.Real().Memory(c.Node.PID)
	if err != nil {
		return r, err
	}
	r.fill(quiet, attack, stall)
	r.AttackConns, r.AttackMBPerS = did.rates()
	r.StallConns, r.StallMBPerS = did2.rates()
	r.OthersShare = after.Since(before).Without(crowd).OthersShare
	r.TooBusy = r.OthersShare > c.OthersMax
	r.CrowdCPUS, r.PeakRSSBytes = crowd.Seconds(), m.PeakRSS
	return r, nil
}

func (c *Config) usage() (proc.Reading, error) {
	return proc.Real().Read(time.Now, os.Getpid(), c.Node.PID)
}

// settle waits until the node has finished cleaning up after an attack.
func (c *Config) settle() error {
	return wait.Every(settleMax, 0, func() error {
		before, err := proc.Real().Process(c.Node.PID)
		if err != nil {
			return err
		}
		time.Sleep(settleEvery)
		after, err := proc.Real().Process(c.Node.PID)
		if used := after.CPU - before.CPU; err == nil && used > settleEvery/10 {
			err = fmt.Errorf("the node is busy: %s of %s", used, settleEvery)
		}
		return err
	})
}

func (r *Round) fill(quiet, attack, stall *times) {
	r.QuietP50Ms, r.QuietP99Ms = ms(quiet.records.Quantile(0.5)), ms(quiet.records.Quantile(0.99))
	r.AttackP50Ms, r.AttackP99Ms = ms(attack.records.Quantile(0.5)), ms(attack.records.Quantile(0.99))
	r.StallP50Ms, r.StallP99Ms = ms(stall.records.Quantile(0.5)), ms(stall.records.Quantile(0.99))
	r.BareQuietP99Ms, r.BareAttackP99Ms = ms(quiet.syncs.Quantile(0.99)), ms(attack.syncs.Quantile(0.99))
	if r.QuietP99Ms > 0 {
		r.Ratio, r.StallRatio = r.AttackP99Ms/r.QuietP99Ms, r.StallP99Ms/r.QuietP99Ms
	}
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// times holds the latencies of a phase.
type times struct{ records, syncs stats.Histogram }

// phase sends the records sequentially and then repeatedly syncs a page.
func (c *Config) phase(ctx context.Context, w *peer.Wire) (*times, error) {
	t := &times{}
	for range c.Records {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		began := time.Now()
		left, err := w.Produce(goodTopic, []int32{0})
		if err != nil || len(left) > 0 {
			return nil, fmt.Errorf("a record was not acknowledged: %w", err)
		}
		t.records.Add(time.Since(began))
	}
	return t, bare.Syncs(osfs.New(), filepath.Join(c.Disk, "bare"), pageBytes, &t.syncs, func(done int) bool { return done < c.Records/recordsPerSync })
}

// attackStats holds the attackers' totals and resource usage.
type attackStats struct {
	conns, bytes int64
	took, cpu    time.Duration
}

// rates returns connections and megabytes per second.
func (d attackStats) rates() (conns, mb float64) {
	return float64(d.conns) / d.took.Seconds(), float64(d.bytes) / 1e6 / d.took.Seconds()
}

// attacked runs a phase while the node is under attack.
func (c *Config) attacked(ctx context.Context, w *peer.Wire, mix string) (t *times, did attackStats, err error) {
	cmd := exec.CommandContext(ctx, c.Crowd, c.At, mix)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, did, err
	}
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return nil, did, err
	}
	began := time.Now()
	if err := withIdlePriority(cmd.Start); err != nil {
		return nil, did, fmt.Errorf("start the crowd: %w", err)
	}
	out := bufio.NewReader(pipe)
	end := func() error {
		_ = in.Close() // fails only if the process has already exited
		_, err := fmt.Fscanln(out, &did.conns, &did.bytes)
		did.took = time.Since(began)
		return errors.Join(err, cmd.Wait())
	}
	if line, err := out.ReadString('\n'); line != begunLine {
		return nil, did, errors.Join(fmt.Errorf("unexpected output from the crowd: %q: %v", line, err), end())
	}
	t, err = c.phase(ctx, w)
	if err := errors.Join(err, end()); err != nil {
		return nil, did, err
	}
	did.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return t, did, nil
}
