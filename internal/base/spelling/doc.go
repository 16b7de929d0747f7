// Package spelling measures how similar two names are, for messages that suggest a correction.
package spelling
