// Package controllers defines the scenarios of the controller quorum.
package controllers
