# How to reach the serial console after an SSH login to a BMC.
#
#   prompts    the prompts of the BMC's shell; if one shows once the console is open, the connection is closed
#   commands   each is sent after a prompt
#     prepare    all are sent first
#     start      they are tried until one opens the console
#     kill       all are sent if none has opened it, and the session that has it may be evicted
#   escapes    keys that lead back to the shell; they never reach the BMC

# Dell, HPE and Lenovo: NVIDIA's infra-controller, ssh-console.
# Older iDRACs have the second prompt. Published transcripts show this command at both.
dell:
  port: 22
  prompts: ["\nracadm>>", "\n/admin1->"]
  commands:
    start: [console com2]
  escapes: ["\x1c"]
# The second prompt is that of iLO 7. ESC Q makes a BMC release the serial port (MS-VUVP 2.2.1).
# Published transcripts show both names of the port.
hpe:
  port: 22
  prompts: ["\n</>hpiLO->", "\n</>hpeiLO->"]
  commands:
    start: [vsp]
    kill: [stop /system1/oemhp_vsp1, stop /system1/oemhpe_vsp1]
  escapes: ["\e(", "\eQ"]
# The second commands are those of XCC3 (dsx-ai-factory/infra-controller#2919).
lenovo:
  port: 22
  prompts: ["\nsystem>"]
  commands:
    start: [console 1, console start]
    kill: [console kill 1, console kill]
  escapes: ["\e("]
# The commands and the escape are those that its Redfish service names.
supermicro:
  port: 22
  prompts: ["\n-> "]
  commands:
    prepare: [cd system1/sol1]
    start: [start]
  escapes: ["\eT", "\et"]
# openbmc/docs, console.md: this port has the console and no shell.
openbmc:
  port: 2200
