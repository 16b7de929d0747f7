package healthapi

// ScrapeAuth is what a process requires from a scrape of all its metrics.
type ScrapeAuth string

// The values of ScrapeAuth.
const (
	ScrapeOpen        ScrapeAuth = "open"
	ScrapeToken       ScrapeAuth = "token" // the token of moldau.http.metrics.token.file
	ScrapePassword    ScrapeAuth = "password"
	ScrapeOAuth       ScrapeAuth = "oauth"
	ScrapeCertificate ScrapeAuth = "certificate"
)

// Endpoint is the HTTP server of a node.
type Endpoint struct {
	// Address is the bound host and port. It is empty if the server is disabled.
	Address string     `json:"address,omitempty"`
	TLS     bool       `json:"tls,omitempty"`
	Auth    ScrapeAuth `json:"auth"`
}
