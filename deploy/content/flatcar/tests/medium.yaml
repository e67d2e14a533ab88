files: {flatcar_production_image.bin.bz2: made-up}
