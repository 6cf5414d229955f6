module isthmus/s2-vectors

go 1.27.0

require github.com/klauspost/compress v1.18.0
