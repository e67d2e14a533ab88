# How to reach the serial console after an SSH login to a BMC.
#
#   prompts    the prompts of the BMC's shell; if one shows after the last command, the connection is closed
#   commands   each is sent after a prompt
#   escapes    keys that lead back to the shell; they never reach the BMC

# Dell, HPE and Lenovo: NVIDIA's infra-controller, ssh-console.
# Older iDRACs have the second prompt. Published transcripts show this command at both.
dell:
  port: 22
  prompts: ["\nracadm>>", "\n/admin1->"]
  commands: [console com2]
  escapes: ["\x1c"]
# The second prompt is that of iLO 7. ESC Q makes a BMC release the serial port (MS-VUVP 2.2.1).
hpe:
  port: 22
  prompts: ["\n</>hpiLO->", "\n</>hpeiLO->"]
  commands: [vsp]
  escapes: ["\e(", "\eQ"]
lenovo:
  port: 22
  prompts: ["\nsystem>"]
  commands: [console 1]
  escapes: ["\e("]
# The commands and the escape are those that its Redfish service names.
supermicro:
  port: 22
  prompts: ["\n-> "]
  commands: [cd system1/sol1, start]
  escapes: ["\eT", "\et"]
# openbmc/docs, console.md: this port has the console and no shell.
openbmc:
  port: 2200
