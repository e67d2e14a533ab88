kind: bootenv
name: memtest
description: Tests the memory with memtest86+
system: memtest
# memtest86+ is not Linux: it takes a serial port and its speed, and nothing of the param `kernel-args`.
kernel_args: >-
  {% if params.console and params.console is starting_with(pat="ttyS") %}console={{ params.console | split(pat="n") | first }}{% endif %}
checks: memtest/checks
