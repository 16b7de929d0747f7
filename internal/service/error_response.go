package service

import (
	"encoding/json"
	"net/http"

	"github.com/moldau/moldau/internal/security/redact"
)

// Refuse writes an error response in the format that the registry and Connect share:
// {"error_code":40401,"message":"…"}.
func Refuse(w http.ResponseWriter, status, code int, message string) {
	if w.Header().Get("Content-Type") == "" {
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(status)
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	_ = e.Encode(struct { // fails only if the client has disconnected
		Code    int    `json:"error_code"`
		Message string `json:"message"`
	}{code, redact.URLs(message)})
}
