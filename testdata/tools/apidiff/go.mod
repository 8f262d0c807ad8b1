// A module of its own, so that apidiff's requirements do not raise those of the product.
module apidiff

go 1.26.0

require (
	golang.org/x/exp v0.0.0-20261009195045-ca0d7ba23607
	golang.org/x/tools v0.51.0
)
