package seam

// Answered is the error of a webhook whose answer neither allows nor refuses.
type Answered interface {
	error
	Answered()
}
