// Package recovery performs the procedures of docs/how-to/disaster-runbook.md with the page's own
// commands. Each procedure has its own cluster of three nodes with MinIO, tiered storage, encryption,
// backups and all services, and is a subtest that is named after its heading:
//
//	HEAVY_TESTS=1 go test ./tests/recovery -run TestRunbook/Lost_store
package recovery
