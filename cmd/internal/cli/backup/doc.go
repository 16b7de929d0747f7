// Package backup implements the backup command, which lists, forces and verifies restore points.
package backup
