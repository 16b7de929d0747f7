// Package backup defines the scenario of backup and restore. The core guest omits it.
package backup
