package plugin

import (
	"bufio"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/security/redact"
)

const (
	// logLinesMax is the maximum number of lines of one process that are logged per logPeriod.
	logLinesMax, logPeriod = 200, time.Minute
	// tailLines is the number of lines that the error of a failed process includes.
	tailLines = 10
	// textBytesMax is the maximum size of a logged line or of an error message.
	textBytesMax = 2000
	// The reader pauses for floodPause after floodBytes that it has not logged. A flood then blocks the
	// plugin instead of occupying the worker's CPU.
	floodBytes, floodPause = 16 << 10, 10 * time.Millisecond
	// secretBytesMin is the length below which a secret cannot be distinguished from other text.
	secretBytesMin = 4
)

// secrets returns the lines of the secrets in a configuration, longest first.
func (m *manifest) secrets(c *sdk.Config) (lines []string) {
	for _, p := range m.Config {
		found := redact.Embedded(c.Text(p.Name))
		if p.key().Type == sdk.Password || redact.IsSecretName(p.Name) {
			found = append(found, c.Text(p.Name))
		}
		for line := range strings.Lines(strings.Join(found, "\n")) {
			if line = strings.TrimSpace(line); len(line) >= secretBytesMin {
				lines = append(lines, line)
			}
		}
	}
	slices.SortFunc(lines, func(a, b string) int { return len(b) - len(a) })
	return lines
}

// stderrLog copies the standard error of a process to the task's log.
type stderrLog struct {
	logger  *slog.Logger
	secrets *strings.Replacer
	last    []string // owned by copyFrom until it returns
}

func newStderrLog(logger *slog.Logger, secrets []string) *stderrLog {
	var pairs []string
	for _, s := range secrets {
		pairs = append(pairs, s, redact.Mask)
	}
	return &stderrLog{logger: logger, secrets: strings.NewReplacer(pairs...)}
}

// hide removes the secrets from text.
func (l *stderrLog) hide(text string) string { return l.secrets.Replace(text) }

// copyFrom logs lines until the end of r.
func (l *stderrLog) copyFrom(r io.Reader) {
	in := bufio.NewReaderSize(r, floodBytes)
	since, lines, unlogged, continued := time.Now(), 0, 0, false
	for {
		part, more, err := in.ReadLine()
		if err != nil {
			return
		}
		if time.Since(since) >= logPeriod {
			since, lines = time.Now(), 0
		}
		if !continued {
			lines++
			l.add(shorten(l.hide(string(part))), lines)
		}
		if continued || lines > logLinesMax {
			if unlogged += len(part) + 1; unlogged >= floodBytes {
				unlogged = 0
				time.Sleep(floodPause) // slows down a plugin that floods its log
			}
		}
		continued = more
	}
}

// add handles the line with the given number in the current period.
func (l *stderrLog) add(line string, number int) {
	if l.last = append(l.last, line); len(l.last) > tailLines {
		l.last = slices.Delete(l.last, 0, 1)
	}
	switch {
	case number <= logLinesMax:
		l.logger.Info("plugin output", "line", line)
	case number == logLinesMax+1:
		l.logger.Warn("the plugin prints too many lines; the log omits the rest for up to a minute", "limit", logLinesMax)
	}
}

// tail returns the last lines as the suffix of an error message. copyFrom must have returned.
func (l *stderrLog) tail() string {
	if len(l.last) == 0 {
		return ""
	}
	return "\nIts standard error ends with:\n" + strings.Join(l.last, "\n")
}

func shorten(text string) string {
	if len(text) > textBytesMax {
		text = text[:textBytesMax] + "…"
	}
	return strings.ToValidUTF8(text, "\ufffd")
}
