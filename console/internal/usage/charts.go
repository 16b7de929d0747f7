package usage

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
)

const (
	// pointsMax limits the points of a line.
	pointsMax = 360
	// linesMax limits the lines of a chart that has one for each process.
	linesMax = 8
)

// Charts are charts that share their times.
type Charts struct {
	Times  []int64 `json:"times"` // the end of each point's interval
	Charts []Chart `json:"charts"`
	// Omitted counts the lines that did not fit, by the ID of the chart.
	Omitted map[string]int `json:"omitted,omitempty"`
}

// Chart is a set of lines with one unit.
type Chart struct {
	ID    string `json:"id"`
	Title string `json:"title"`
	Unit  string `json:"unit"` // bytes, bytes/s, count, count/s, ms or cores
	Lines []Line `json:"lines"`
}

// Line has a value for each time.
type Line struct {
	Name    string `json:"name"`
	Process string `json:"process,omitempty"` // set if the line describes one of several processes
	Values  Values `json:"values"`
	Tone    string `json:"tone,omitempty"` // warn or bad, if any value above 0 is a problem
}

// Values holds NaN where a value is unknown.
type Values []float32

// MarshalJSON writes four significant digits, and null for an unknown value.
func (v Values) MarshalJSON() ([]byte, error) {
	text := []byte{'['}
	for i, value := range v {
		if i > 0 {
			text = append(text, ',')
		}
		if f := float64(value); math.IsNaN(f) || math.IsInf(f, 0) {
			text = append(text, "null"...)
		} else {
			text = strconv.AppendFloat(text, f, 'g', 4, 32)
		}
	}
	return append(text, ']'), nil
}

func (v Values) peak() (peak float32) {
	for _, value := range v {
		if value > peak {
			peak = value
		}
	}
	return peak
}

// plotter derives lines from the rows of some processes.
type plotter struct {
	frames    []frame
	processes []Process
	removed   []Process // they count in totals, but have no lines of their own
}

func (p plotter) line(name string, value func(rows []*row) float32) Line {
	l := Line{Name: name, Values: make(Values, len(p.frames))}
	var rows []*row
	processes := slices.Concat(p.processes, p.removed)
	for i, f := range p.frames {
		rows = rows[:0]
		for _, process := range processes {
			if r := f.rows[process.ID]; r != nil {
				rows = append(rows, r)
			}
		}
		l.Values[i] = float32(math.NaN())
		if len(rows) > 0 {
			l.Values[i] = value(rows)
		}
	}
	return l
}

func total(rows []*row, m measure) (sum float32) {
	for _, r := range rows {
		sum += r.values[m]
	}
	return sum
}

func (p plotter) sum(name string, m measure) Line {
	return p.line(name, func(rows []*row) float32 { return total(rows, m) })
}

// mean is unknown where the count is 0.
func (p plotter) mean(name string, sum, count measure) Line {
	return p.line(name, func(rows []*row) float32 { return total(rows, sum) / total(rows, count) })
}

// each returns a line for each process.
func (p plotter) each(m measure) []Line {
	return p.eachOf(func(process Process) Line {
		return plotter{frames: p.frames, processes: []Process{process}}.sum(process.Name, m)
	})
}

func (p plotter) eachOf(line func(Process) Line) []Line {
	lines := []Line{}
	for _, process := range p.processes {
		l := line(process)
		l.Process = process.ID
		if slices.ContainsFunc(l.Values, func(v float32) bool { return !math.IsNaN(float64(v)) }) {
			lines = append(lines, l)
		}
	}
	return lines
}

// limitLines keeps linesMax lines: those of brokers before those of services, and then those with the highest peaks.
func limitLines(lines []Line) []Line {
	if len(lines) <= linesMax {
		return lines
	}
	rank := func(l Line) int {
		if strings.HasPrefix(l.Process, BrokerKind+"-") {
			return 0
		}
		return 1
	}
	first := slices.Clone(lines)
	slices.SortStableFunc(first, func(a, b Line) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.Values.peak(), a.Values.peak()))
	})
	return slices.DeleteFunc(lines, func(l Line) bool {
		return !slices.ContainsFunc(first[:linesMax], func(other Line) bool { return other.Process == l.Process })
	})
}

// remotePhase is the index of the remote wait in healthapi.Phases.
const remotePhase = 2

func (p plotter) phases(first, count measure) (lines []Line) {
	for i, name := range [phases]string{"Request queue", "Local", "Disk and replicas", "Response queue", "Send"} {
		lines = append(lines, p.mean(name, first+measure(i), count))
	}
	return lines
}

// slowestDisk returns the log directory with the slowest sync of the processes.
func (p plotter) slowestDisk() string {
	disk, slowest := "Log directory", float32(-1)
	for _, f := range p.frames {
		for _, process := range p.processes {
			if r := f.rows[process.ID]; r != nil && r.broker != nil && r.values[syncMs] > slowest {
				disk, slowest = r.broker.disk, r.values[syncMs]
			}
		}
	}
	return disk
}

// brokerCharts returns the charts of one or more brokers, except for CPU and memory.
func (p plotter) brokerCharts() []Chart {
	return []Chart{
		{"bytes", "Throughput", "bytes/s", []Line{p.sum("In", bytesIn), p.sum("Out", bytesOut)}},
		{"records", "Messages in", "count/s", p.each(recordsIn)},
		{"produce", "Mean produce latency", "ms", p.phases(produceMs, produces)},
		{"p99", "p99 produce latency", "ms", p.each(produceP99)},
		// A consumer's fetch waits for new records on purpose.
		{"fetch", "Mean fetch latency", "ms", slices.Delete(p.phases(fetchMs, fetches), remotePhase, remotePhase+1)},
		{"sync", "Disk sync time", "ms", p.each(syncMs)},
		{"lag", "Replication lag", "count", p.lagLines()},
	}
}

// rackCharts returns the charts of replication between racks, except for those that would show only zeros.
func (p plotter) rackCharts() []Chart {
	charts := []Chart{
		{"racks", "Replication between racks", "bytes/s", []Line{p.sum("Network", crossRackNetwork), p.sum("Object store", crossRackStore)}},
		{"store", "Store requests of replication", "count/s", []Line{p.sum("Requests", storeRequests)}},
	}
	return slices.DeleteFunc(charts, func(c Chart) bool {
		return !slices.ContainsFunc(c.Lines, func(l Line) bool { return l.Values.peak() > 0 })
	})
}

func (p plotter) serviceCharts() []Chart {
	charts := []Chart{
		{"bytes", "Throughput", "bytes/s", []Line{p.sum("Consumed", bytesIn), p.sum("Produced", bytesOut)}},
		{"records", "Messages", "count/s", []Line{p.sum("Consumed", recordsIn), p.sum("Produced", recordsOut)}},
		{"requests", "HTTP requests", "count/s", []Line{p.sum("Requests", requests)}},
		{"latency", "HTTP latency", "ms", []Line{p.mean("Mean time to the first byte", requestMs, requests)}},
	}
	if kind := p.processes[0].Kind; kind == "sql" || kind == "connect" {
		charts = append(charts, Chart{"lag", "Lag (messages)", "count", []Line{p.sum("Total", lagRecords)}})
	}
	return charts
}

// Charts returns the charts of a process, or of the cluster if process is empty. It returns no charts if
// there is no such process.
func (h *History) Charts(process string, fromMs, toMs int64) Charts {
	all := plotter{frames: reduce(h.between(fromMs, toMs)), processes: h.Processes()}
	if process != "" {
		all.processes = slices.DeleteFunc(all.processes, func(p Process) bool { return p.ID != process })
	}
	c := Charts{Times: []int64{}, Charts: []Chart{}, Omitted: map[string]int{}}
	if len(all.processes) == 0 {
		return c
	}
	for _, f := range all.frames {
		c.Times = append(c.Times, f.toMs)
	}
	isService := func(p Process) bool { return p.Kind != BrokerKind }
	brokers := plotter{frames: all.frames, processes: slices.DeleteFunc(slices.Clone(all.processes), isService)}
	if process == "" {
		brokers.removed = slices.DeleteFunc(h.list(true), isService)
		c.Charts = []Chart{all.partitionChart()}
	}
	if len(brokers.processes) > 0 {
		c.Charts = slices.Concat(c.Charts, brokers.brokerCharts(), brokers.rackCharts())
	} else {
		c.Charts = all.serviceCharts()
	}
	c.Charts = append(c.Charts, Chart{"cpu", "CPU", "cores", all.each(cpuSeconds)}, Chart{"memory", "Memory", "bytes", all.each(memoryBytes)})
	for i, chart := range c.Charts {
		if len(chart.Lines) > linesMax {
			c.Omitted[chart.ID] = len(chart.Lines) - linesMax
			c.Charts[i].Lines = limitLines(chart.Lines)
		}
		if process != "" && chart.ID == "sync" && len(chart.Lines) == 1 {
			chart.Lines[0].Name = all.slowestDisk()
		}
	}
	return c
}

// reduce merges frames until about pointsMax remain. The result has no topics and clients.
func reduce(frames []frame) []frame {
	if len(frames) <= pointsMax {
		return frames
	}
	merge := func(a, b *row, share float32) *row {
		if b == nil {
			return a
		}
		r := &row{values: mergeValues(a, b, share), broker: a.broker}
		if b.values[syncMs] > a.values[syncMs] {
			r.broker = b.broker
		}
		return r
	}
	stepMs := (frames[len(frames)-1].toMs-frames[0].fromMs)/pointsMax + 1
	reduced := frames[:1:1]
	for _, f := range frames[1:] {
		if last := &reduced[len(reduced)-1]; f.toMs/stepMs == last.toMs/stepMs {
			*last = mergeFrames(*last, f, merge)
		} else {
			reduced = append(reduced, f)
		}
	}
	return reduced
}
