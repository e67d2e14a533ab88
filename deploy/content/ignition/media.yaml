# Neither file names nor volume IDs have the architecture, so the header of the kernel decides.
family: true
arches:
  x86_64: {arch: amd64, header: '(?s)\A.{514}HdrS'}
  arm64: {arch: arm64, header: '(?s)\A(\x1f\x8b|MZ.{62,254}PE\x00\x00\x64\xaa)'}
