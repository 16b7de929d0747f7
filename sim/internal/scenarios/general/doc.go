// Package general defines the scenarios that exercise the whole broker, with random clients, settings and faults.
package general
