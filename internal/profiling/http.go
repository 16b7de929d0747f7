package profiling

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/pprof"
	"strconv"
	"time"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// recordingSeconds is the default duration of a request for /debug/pprof/profile, as in net/http/pprof.
const recordingSeconds = 30

// ServeCPUProfile handles /debug/pprof/profile. The requested duration becomes one window, so the client
// receives Go's own profile, and the other consumers lose no samples.
func (p *Profiler) ServeCPUProfile(w http.ResponseWriter, r *http.Request) {
	if p == nil {
		pprof.Profile(w, r)
		return
	}
	seconds, err := strconv.ParseInt(r.FormValue("seconds"), 10, 32)
	if err != nil || seconds <= 0 {
		seconds = recordingSeconds
	}
	if p.recording.Swap(true) {
		http.Error(w, "another request is recording a CPU profile", http.StatusConflict)
		return
	}
	defer p.recording.Store(false)
	p.cut()
	p.config.Clock.Sleep(time.Duration(seconds)*time.Second, r.Context().Done())
	profile := p.cut()
	if len(profile) == 0 {
		http.Error(w, "the CPU profiler has stopped", http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", `attachment; filename="profile"`)
	_, _ = w.Write(profile) // fails only if the client has disconnected
}

// Handler serves the history at healthapi.ProfilePath, and Go's profiles below /debug/pprof. The caller
// must authorize the requests.
func (p *Profiler) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+healthapi.ProfilePath, p.serveHistory)
	mux.HandleFunc("GET /debug/pprof/", pprof.Index) // omits cmdline, which may contain passwords
	mux.HandleFunc("GET /debug/pprof/profile", p.ServeCPUProfile)
	return mux
}

func (p *Profiler) serveHistory(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	from, fromErr := strconv.ParseInt(query.Get("from"), 10, 64)
	to, toErr := strconv.ParseInt(query.Get("to"), 10, 64)
	if fromErr != nil || toErr != nil {
		http.Error(w, "from and to must be times in milliseconds since the Unix epoch", http.StatusBadRequest)
		return
	}
	profile, err := p.Profile(healthapi.ProfileRequest{Kind: healthapi.ProfileKind(query.Get("kind")), FromMs: from, ToMs: to})
	switch {
	case errors.Is(err, healthapi.ErrNotProfiled):
		http.Error(w, err.Error(), http.StatusNotImplemented)
	case err != nil:
		http.Error(w, err.Error(), http.StatusBadRequest)
	default:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(profile) // fails only if the client has disconnected
	}
}
